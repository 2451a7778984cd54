# Policy for the StatefulSet mongodb, with MongoDB 7.0. Apply it before the StatefulSet.
# It is for a replica set without shards or arbiters, with at most seven members. The primary steps down before its pod goes.
# A member that is too far behind never ends its `rejoin`: delete its PVC and its pod, and it copies everything.
# A single restored volume is emptied once a primary answers. Until then its pod waits, and its data stays.
apiVersion: v1
kind: ConfigMap
metadata:
  name: mongodb-policy
  annotations:
    kustomize.toolkit.fluxcd.io/substitute: disabled
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    selector:
      matchLabels:
        app: mongodb
    protect:
      quorum: majority
      disruptionBudget: true
    update: {strategy: guarded}
    role: {script: hello.sh, every: 3s}
    writes: {script: writes.sh, every: 5s, timeout: 4s}
    hooks:
      init: {script: forget.sh, timeout: 2m, onFailure: block}
      bootstrap: {script: member.sh, timeout: 2m, retries: 5}
      # A replica set accepts one change of its members at a time.
      join: {script: member.sh, timeout: 12h, retries: 5, backoff: 2s, parallel: false}
      rejoin: {script: member.sh, timeout: 1h, retries: 5, backoff: 2s}
      switchover: {script: member.sh, target: "role:primary", timeout: 60s}
      leave: {script: member.sh, target: any, timeout: 2m, retries: 10, backoff: 2s}
    metrics:
    - name: mongodb_last_write_timestamp_seconds
      type: gauge
      help: "Time of the last write that the member has; the lag is the difference from the primary's"
      script: hello.sh
    tasks:
      dump: {script: backup.sh, timeout: 12h}
      load: {script: backup.sh, target: "role:primary", timeout: 24h}
      verify: {script: backup.sh, target: "role:primary", timeout: 12h}
    drill:
      # mongosh needs seconds to start, so there is no client that connects for each write.
      session: {script: drill.sh, timeout: 30s}
      list: {script: drill.sh}
      members: {script: drill.sh}
      fill: {script: drill.sh}
  hello.sh: |
    #!/bin/bash
    # Prints the role, or as a metric the time of the last write.
    set -eu

    # Sends `hello` in MongoDB's wire protocol, because mongosh needs more than a second to start. The command needs no login.

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Leaves the bytes of the response in `response`, as hexadecimal numbers with a space before each.
    send_hello() {
      local size
      { exec 3<> /dev/tcp/127.0.0.1/27017; } 2> /dev/null || return 1
      # An OP_MSG with the document {hello: 1, $db: "admin"}.
      printf '\x34\0\0\0\x01\0\0\0\0\0\0\0\xdd\x07\0\0\0\0\0\0\0\x1f\0\0\0\x10hello\0\x01\0\0\0\x02$db\0\x06\0\0\0admin\0\0' >&3
      size=$(dd bs=1 count=4 <&3 2> /dev/null | od -An -tu4)
      ((size > 4)) || return 1
      response=$(head -c $((size - 4)) <&3 | od -An -v -tx1)
      response=${response//$'\n'/}
      ((${#response} == (size - 4) * 3))
    }

    # find_field TYPE NAME leaves the first bytes of a BSON element's value in the array `value`. It fails if there is no such element.
    find_field() {
      local pattern=" $1" byte i
      for ((i = 0; i < ${#2}; i++)); do
        printf -v byte ' %02x' "'${2:i:1}"
        pattern+=$byte
      done
      [[ $response =~ $pattern\ 00(.{3,36}) ]] || return 1
      IFS=' ' read -ra value < <(echo "${BASH_REMATCH[1]}")
    }

    is_true() { find_field 08 "$1" && [ "${value[0]}" = 01 ]; }

    # Prints a date in seconds since 1970.
    date_field() {
      find_field 09 "$1" || return 1
      echo $((16#${value[5]}${value[4]}${value[3]}${value[2]}${value[1]}${value[0]} / 1000))
    }

    send_hello || fail "mongod in $GUARDIAN_POD does not answer on port 27017. Its log says why: kubectl -n $GUARDIAN_NAMESPACE logs $GUARDIAN_POD"

    if [ "$GUARDIAN_HOOK" != role ]; then
      date_field lastWriteDate || fail "$GUARDIAN_POD has no oplog yet."
    elif is_true isWritablePrimary && find_field 07 electionId; then
      # The electionId ends with the term of the primary.
      echo "primary $((16#${value[8]}${value[9]}${value[10]}${value[11]}))"
    elif is_true secondary; then
      echo secondary
    else
      echo other
    fi
  forget.sh: |
    #!/bin/bash
    # The hook `init`. A member whose volume is lost or restored has forgotten writes that it has acknowledged, and its vote could elect a primary that lacks them.
    # So it is removed from the replica set before it starts. `join` adds it again, and it copies the data in an initial sync.
    set -eu
    data_folder=${DATA_FOLDER:-/data/db}

    # Runs JavaScript in mongosh, with functions for a replica set. The password stays in the environment.
    if [ -z "${MONGO_INITDB_ROOT_USERNAME:-}" ] && [ -n "${MONGO_INITDB_ROOT_USERNAME_FILE:-}" ]; then
      MONGO_INITDB_ROOT_USERNAME=$(cat "$MONGO_INITDB_ROOT_USERNAME_FILE")
    fi
    if [ -z "${MONGO_INITDB_ROOT_PASSWORD:-}" ] && [ -n "${MONGO_INITDB_ROOT_PASSWORD_FILE:-}" ]; then
      MONGO_INITDB_ROOT_PASSWORD=$(cat "$MONGO_INITDB_ROOT_PASSWORD_FILE")
    fi
    export MONGO_INITDB_ROOT_USERNAME MONGO_INITDB_ROOT_PASSWORD

    functions='
      const port = 27017;
      const env = process.env;
      const pod = env.GUARDIAN_POD;
      const peers = env.GUARDIAN_PEERS.split(" ").filter(Boolean);
      const user = env.MONGO_INITDB_ROOT_USERNAME || "root";
      const password = env.MONGO_INITDB_ROOT_PASSWORD;
      const AUTHENTICATION_FAILED = 18;

      function fail(message) {
        print(message);
        quit(1);
      }

      // A hook may wait for hours, so it prints each message only once.
      const reported = new Set();
      function report(message) {
        if (!reported.has(message)) print(message);
        reported.add(message);
      }

      // mongosh never frees a client, so each host gets only one. The client reconnects by itself.
      const clients = new Map();
      function connectTo(host) {
        if (!clients.has(host)) {
          const options = "directConnection=true&serverSelectionTimeoutMS=2000&connectTimeoutMS=5000";
          clients.set(host, new Mongo(`mongodb://${host}:${port}/?${options}`).getDB("admin"));
        }
        return clients.get(host);
      }

      // Returns the answer of a server to `hello`, or an empty object if it does not answer.
      function hello(host) {
        try {
          // mongosh would not catch the error of a call that is returned directly.
          const answer = connectTo(host).hello();
          return answer;
        } catch (error) {
          report(`${host}: ${error.message}`);
          return {};
        }
      }

      // Returns the admin database of a server, or null if it rejects the user.
      function tryLogIn(host) {
        const admin = connectTo(host);
        try {
          if (password) admin.auth(user, password);
          return admin;
        } catch (error) {
          if (error.code === AUTHENTICATION_FAILED) return null;
          throw error;
        }
      }

      function logIn(host) {
        const admin = tryLogIn(host);
        if (!admin) fail(`${host} rejects the user ${user}. Set MONGO_INITDB_ROOT_USERNAME and MONGO_INITDB_ROOT_PASSWORD to those of a user with the role root.`);
        return admin;
      }

      // Returns the first of these hosts that is the primary, or null.
      function findPrimary(hosts) {
        for (const host of hosts) {
          if (hello(host).isWritablePrimary) return host;
        }
        return null;
      }

      const belongsTo = (name, host) => host.startsWith(name + ".") || host.startsWith(name + ":");

      function readConfig(admin) {
        return admin.runCommand({ replSetGetConfig: 1 }).config;
      }

      // The version makes this fail if somebody else has changed the configuration since it was read.
      function setMembers(admin, config, members) {
        admin.runCommand({ replSetReconfig: { ...config, members, version: config.version + 1 } });
      }

      function removeMember(admin, name) {
        const config = readConfig(admin);
        const others = config.members.filter(member => !belongsTo(name, member.host));
        if (others.length < config.members.length) setMembers(admin, config, others);
      }
    '

    # mongosh writes a log into its home folder, so each run gets a folder of its own that is removed afterwards.
    run_mongosh() {
      local home status=0
      home=$(mktemp -d /guardian/mongosh.XXXXXX)
      HOME=$home mongosh --nodb --quiet --norc --eval "$functions$1" || status=$?
      rm -rf "$home"
      return "$status"
    }

    fail() {
      echo "$*" >&2
      exit 1
    }

    has_data() { [ -e "$data_folder/WiredTiger" ]; }

    count_words() { echo $#; }

    # Only a primary can remove a member, and only a majority elects one.
    others_with_data_are_a_majority() {
      local with_data=$(($(count_words $GUARDIAN_PEERS) - $(count_words $GUARDIAN_NEW_PEERS)))
      ((with_data * 2 > GUARDIAN_REPLICAS))
    }

    # Succeeds once a primary has confirmed that this pod is no member. The argument tells a person what to do if there is no primary.
    give_up_membership() {
      ADVICE=$1 run_mongosh '
        function whyNoPrimary() {
          for (const peer of peers) {
            if (hello(peer).ok) return `the replica set has no primary. ${env.ADVICE}`;
          }
          const network = "some are ready. Check that NetworkPolicies and a service mesh let init containers connect.";
          return `no other member answers on port ${port}` + (env.GUARDIAN_READY_PEERS ? `, although ${network}` : `. ${env.ADVICE}`);
        }

        // The hook ends before its timeout, so that the reason is its last line.
        const deadline = Date.now() + 90000;
        let primary = findPrimary(peers);
        while (!primary) {
          if (Date.now() > deadline) fail(`${pod} does not start, and its data is unchanged: ${whyNoPrimary()}`);
          sleep(1000);
          primary = findPrimary(peers);
        }
        removeMember(logIn(primary), pod);
        print(`${pod} is no member of the replica set until it joins again.`);'
    }

    replace_outdated_data() {
      give_up_membership "Start the other members. To use this data as it is, although it may be old: $adopt --bootstrapped"
      # The primary has answered, so there is a source for the initial sync. WiredTiger goes last, so that an interrupted attempt is repeated.
      find "$data_folder" -mindepth 1 -maxdepth 1 ! -name lost+found ! -name WiredTiger -exec rm -rf {} +
      rm "$data_folder/WiredTiger"
    }

    start_as_new_member() {
      if others_with_data_are_a_majority; then
        give_up_membership "Start the other members. If guardian status asks whose data they have, answer that first."
      else
        echo "The other members with data are no majority, so nobody can remove $GUARDIAN_POD. If it is a member, it copies the data and keeps its vote."
      fi
    }

    adopt="guardian adopt -n $GUARDIAN_NAMESPACE $GUARDIAN_SET"
    if has_data; then
      case $GUARDIAN_DATA/$GUARDIAN_CLUSTER in
        left/new)
          fail "$data_folder has the data of a former member, and no other pod has any, so it may be the last copy." \
            "If you do not need it, delete the PVC and the pod $GUARDIAN_POD.";;
        left/* | copy/exists) replace_outdated_data;;
        # The `join` of this pod was interrupted. It keeps what it has copied, and votes again once `join` has added it.
        new/exists) start_as_new_member;;
      esac
    else
      case $GUARDIAN_DATA/$GUARDIAN_CLUSTER in
        member/*)
          fail "$GUARDIAN_POD is a member of the replica set, but $data_folder has no database, so it does not start." \
            "If dbPath is another folder, name it in the policy: with: {dataFolder: FOLDER}." \
            "If the data is lost, delete the PVC and the pod, and the member copies from the others.";;
        */new) ;;
        new/exists) start_as_new_member;;
        *)
          [ -n "$GUARDIAN_PEERS" ] ||
            fail "$data_folder has no database, and it is unknown whether it had one. Check that the guardian's controller runs." \
              "If this is a new replica set, say so: $adopt --new"
          give_up_membership "Start the other members. If this is a new replica set, say so: $adopt --new";;
      esac
    fi
  member.sh: |
    #!/bin/sh
    # Creates the replica set, and changes its members and its primary.
    set -eu

    # Runs JavaScript in mongosh, with functions for a replica set. The password stays in the environment.
    if [ -z "${MONGO_INITDB_ROOT_USERNAME:-}" ] && [ -n "${MONGO_INITDB_ROOT_USERNAME_FILE:-}" ]; then
      MONGO_INITDB_ROOT_USERNAME=$(cat "$MONGO_INITDB_ROOT_USERNAME_FILE")
    fi
    if [ -z "${MONGO_INITDB_ROOT_PASSWORD:-}" ] && [ -n "${MONGO_INITDB_ROOT_PASSWORD_FILE:-}" ]; then
      MONGO_INITDB_ROOT_PASSWORD=$(cat "$MONGO_INITDB_ROOT_PASSWORD_FILE")
    fi
    export MONGO_INITDB_ROOT_USERNAME MONGO_INITDB_ROOT_PASSWORD

    functions='
      const port = 27017;
      const env = process.env;
      const pod = env.GUARDIAN_POD;
      const peers = env.GUARDIAN_PEERS.split(" ").filter(Boolean);
      const user = env.MONGO_INITDB_ROOT_USERNAME || "root";
      const password = env.MONGO_INITDB_ROOT_PASSWORD;
      const AUTHENTICATION_FAILED = 18;

      function fail(message) {
        print(message);
        quit(1);
      }

      // A hook may wait for hours, so it prints each message only once.
      const reported = new Set();
      function report(message) {
        if (!reported.has(message)) print(message);
        reported.add(message);
      }

      // mongosh never frees a client, so each host gets only one. The client reconnects by itself.
      const clients = new Map();
      function connectTo(host) {
        if (!clients.has(host)) {
          const options = "directConnection=true&serverSelectionTimeoutMS=2000&connectTimeoutMS=5000";
          clients.set(host, new Mongo(`mongodb://${host}:${port}/?${options}`).getDB("admin"));
        }
        return clients.get(host);
      }

      // Returns the answer of a server to `hello`, or an empty object if it does not answer.
      function hello(host) {
        try {
          // mongosh would not catch the error of a call that is returned directly.
          const answer = connectTo(host).hello();
          return answer;
        } catch (error) {
          report(`${host}: ${error.message}`);
          return {};
        }
      }

      // Returns the admin database of a server, or null if it rejects the user.
      function tryLogIn(host) {
        const admin = connectTo(host);
        try {
          if (password) admin.auth(user, password);
          return admin;
        } catch (error) {
          if (error.code === AUTHENTICATION_FAILED) return null;
          throw error;
        }
      }

      function logIn(host) {
        const admin = tryLogIn(host);
        if (!admin) fail(`${host} rejects the user ${user}. Set MONGO_INITDB_ROOT_USERNAME and MONGO_INITDB_ROOT_PASSWORD to those of a user with the role root.`);
        return admin;
      }

      // Returns the first of these hosts that is the primary, or null.
      function findPrimary(hosts) {
        for (const host of hosts) {
          if (hello(host).isWritablePrimary) return host;
        }
        return null;
      }

      const belongsTo = (name, host) => host.startsWith(name + ".") || host.startsWith(name + ":");

      function readConfig(admin) {
        return admin.runCommand({ replSetGetConfig: 1 }).config;
      }

      // The version makes this fail if somebody else has changed the configuration since it was read.
      function setMembers(admin, config, members) {
        admin.runCommand({ replSetReconfig: { ...config, members, version: config.version + 1 } });
      }

      function removeMember(admin, name) {
        const config = readConfig(admin);
        const others = config.members.filter(member => !belongsTo(name, member.host));
        if (others.length < config.members.length) setMembers(admin, config, others);
      }
    '

    # mongosh writes a log into its home folder, so each run gets a folder of its own that is removed afterwards.
    run_mongosh() {
      local home status=0
      home=$(mktemp -d /guardian/mongosh.XXXXXX)
      HOME=$home mongosh --nodb --quiet --norc --eval "$functions$1" || status=$?
      rm -rf "$home"
      return "$status"
    }

    run_mongosh '
      const self = "127.0.0.1";

      function awaitOwnServer() {
        while (!hello(self).ok) sleep(500);
      }

      function awaitPrimary() {
        for (;;) {
          const primary = findPrimary([self, ...peers]);
          if (primary) return primary;
          report("Waiting for the replica set to elect a primary.");
          sleep(1000);
        }
      }

      function stepDown(host) {
        logIn(host).runCommand({ replSetStepDown: 11, secondaryCatchUpPeriodSecs: 10 });
      }

      function addOwnMember(admin) {
        const config = readConfig(admin);
        if (config.members.some(member => belongsTo(pod, member.host))) return;
        const _id = Math.max(...config.members.map(member => member._id)) + 1;
        const host = config.members[0].host.replace(/^[^.:]*/, pod);
        setMembers(admin, config, [...config.members, { _id, host }]);
      }

      const isAtOrAfter = (one, other) => one.t > other.t || (one.t === other.t && one.i >= other.i);

      // The primary writes a no-op into its oplog. A member that has this entry has everything before it, and replicates now.
      function awaitReplication(admin) {
        admin.runCommand({ appendOplogNote: 1, data: { msg: `${pod} checks its replication` }, writeConcern: { w: 1 } });
        const written = admin.hello().lastWrite.opTime.ts;
        for (;;) {
          const state = hello(self);
          if ((state.isWritablePrimary || state.secondary) && isAtOrAfter(state.lastWrite.opTime.ts, written)) return;
          report(state.secondary
            ? `Waiting for ${pod} to catch up with the primary.`
            : `Waiting for ${pod} to become a secondary. If its log says that it is too stale, delete its PVC and its pod.`);
          sleep(500);
        }
      }

      function join() {
        const admin = logIn(awaitPrimary());
        addOwnMember(admin);
        awaitReplication(admin);
      }

      function peerHasReplicaSet() {
        for (const peer of peers) {
          if (hello(peer).setName) return true;
        }
        return false;
      }

      function bootstrap() {
        const state = connectTo(self).hello();
        if (state.setName ? state.hosts.length > 1 : peerHasReplicaSet()) {
          print("The replica set exists already, and keeps its members.");
          return join();
        }
        // A server without users accepts these commands from its own pod without a login. The entry point of the public image creates the user itself.
        const hasUser = Boolean(tryLogIn(self));
        if (!state.setName) connectTo(self).runCommand({ replSetInitiate: {} });
        while (!hello(self).isWritablePrimary) sleep(500);
        if (!hasUser) connectTo(self).createUser({ user, pwd: password, roles: ["root"] });
        // replSetInitiate has named the member by its host name, which other pods cannot resolve.
        const admin = logIn(self);
        const config = readConfig(admin);
        if (config.members.length === 1 && !config.members[0].host.startsWith(pod + ".")) {
          const host = `${pod}.${env.GUARDIAN_SERVICE}.${env.GUARDIAN_NAMESPACE}.svc:${port}`;
          setMembers(admin, config, [{ ...config.members[0], host }]);
        }
      }

      function switchover() {
        if (!connectTo(self).hello().isWritablePrimary) return;
        stepDown(self);
        if (awaitPrimary() === self) fail(`${pod} has stepped down, but was elected again. Check the priorities in rs.conf().`);
      }

      function leave(name) {
        let primary = awaitPrimary();
        while (belongsTo(name, connectTo(primary).hello().me)) {
          stepDown(primary);
          primary = awaitPrimary();
        }
        removeMember(logIn(primary), name);
      }

      awaitOwnServer();
      if (env.GUARDIAN_HOOK === "bootstrap") bootstrap();
      else if (env.GUARDIAN_HOOK === "switchover") switchover();
      else if (env.GUARDIAN_HOOK === "leave") leave(env.GUARDIAN_ABOUT);
      else join();
      print("done");'
  writes.sh: |
    #!/bin/bash
    # Succeeds if this member is the primary, and a majority has acknowledged a write in the last 25 seconds. It writes nothing itself:
    # an idle primary adds a no-op to its oplog at least every 20 seconds. So it notices a primary that is stuck only after that time.
    set -eu

    # Sends `hello` in MongoDB's wire protocol, because mongosh needs more than a second to start. The command needs no login.

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Leaves the bytes of the response in `response`, as hexadecimal numbers with a space before each.
    send_hello() {
      local size
      { exec 3<> /dev/tcp/127.0.0.1/27017; } 2> /dev/null || return 1
      # An OP_MSG with the document {hello: 1, $db: "admin"}.
      printf '\x34\0\0\0\x01\0\0\0\0\0\0\0\xdd\x07\0\0\0\0\0\0\0\x1f\0\0\0\x10hello\0\x01\0\0\0\x02$db\0\x06\0\0\0admin\0\0' >&3
      size=$(dd bs=1 count=4 <&3 2> /dev/null | od -An -tu4)
      ((size > 4)) || return 1
      response=$(head -c $((size - 4)) <&3 | od -An -v -tx1)
      response=${response//$'\n'/}
      ((${#response} == (size - 4) * 3))
    }

    # find_field TYPE NAME leaves the first bytes of a BSON element's value in the array `value`. It fails if there is no such element.
    find_field() {
      local pattern=" $1" byte i
      for ((i = 0; i < ${#2}; i++)); do
        printf -v byte ' %02x' "'${2:i:1}"
        pattern+=$byte
      done
      [[ $response =~ $pattern\ 00(.{3,36}) ]] || return 1
      IFS=' ' read -ra value < <(echo "${BASH_REMATCH[1]}")
    }

    is_true() { find_field 08 "$1" && [ "${value[0]}" = 01 ]; }

    # Prints a date in seconds since 1970.
    date_field() {
      find_field 09 "$1" || return 1
      echo $((16#${value[5]}${value[4]}${value[3]}${value[2]}${value[1]}${value[0]} / 1000))
    }

    send_hello || fail "mongod in $GUARDIAN_POD does not answer on port 27017. Its log says why: kubectl -n $GUARDIAN_NAMESPACE logs $GUARDIAN_POD"

    find_field 02 setName || fail "$GUARDIAN_POD is no member of a replica set. See what it waits for: guardian status -n $GUARDIAN_NAMESPACE $GUARDIAN_SET"
    find_field 02 primary ||
      fail "$GUARDIAN_POD knows no primary, and an election needs a majority. Bring back the members that are down: kubectl -n $GUARDIAN_NAMESPACE get pods"
    if now=$(date_field localTime) && acknowledged=$(date_field majorityWriteDate) && ((now - acknowledged > 25)); then
      fail "No write has reached a majority for more than 25 seconds, as far as $GUARDIAN_POD knows." \
        "Look for secondaries that lag with rs.status(), and for an fsyncLock with db.currentOp()."
    fi
    is_true isWritablePrimary || fail "$GUARDIAN_POD is not the primary. rs.status() shows which member is, and its state."
  backup.sh: |
    #!/bin/bash
    # The tasks dump, load and verify. After its first line, a dump is an archive of mongodump, with the users and roles. That of a replica set
    # also has the oplog of the time that it took, so that all collections are restored as of one moment.
    set -eu
    # Finds the port and TLS of the mongod in this container, and sends `hello` in the wire protocol. That needs no login, and no mongosh.
    # Finds the server in this container, and the values with which it was started.
    export LC_ALL=C

    fail() {
      echo "$*" >&2
      exit 1
    }

    # find_process PROGRAM [PATTERN] sets `server_pid`, and `server_arguments` with one argument on each line. With a pattern, an argument has to match it.
    find_process() {
      for process in /proc/[0-9]*; do
        { read -r program_name < "$process/comm"; } 2> /dev/null || continue
        [ "$program_name" = "$1" ] || continue
        server_arguments=$(tr '\0' '\n' < "$process/cmdline") || continue
        if printf '%s\n' "$server_arguments" | grep -qE "${2:-.}"; then
          server_pid=${process##*/}
          return 0
        fi
      done
      server_pid='' server_arguments=''
      return 1
    }

    # server_variable NAME prints a variable of the server, which a start script may have set. If the server runs as another user, the container's counts.
    server_variable() {
      variable_value=$({ tr '\0' '\n' < "/proc/$server_pid/environ" | sed -n "s/^$1=//p"; } 2> /dev/null) || true
      [ -n "$variable_value" ] || eval "variable_value=\${$1:-}"
      printf '%s\n' "$variable_value"
    }

    # server_path PATH prints a path that is relative to the server's working directory as an absolute one.
    server_path() {
      case $1 in
        "" | [/]*) echo "$1";;
        *) echo "$(readlink "/proc/$server_pid/cwd" || pwd)/$1";;
      esac
    }

    # first_secret NAME... prints the first of these variables that is set, or the content of the file that NAME_FILE names.
    first_secret() {
      secret_value='' secret_file=''
      for secret_name; do
        eval "secret_value=\${$secret_name:-} secret_file=\${${secret_name}_FILE:-}"
        if [ -z "$secret_value" ] && [ -r "$secret_file" ]; then secret_value=$(cat "$secret_file"); fi
        if [ -n "$secret_value" ]; then
          printf '%s\n' "$secret_value"
          return
        fi
      done
    }

    # local_address ADDRESS prints the address at which a server that listens on ADDRESS is reached from its own pod.
    local_address() {
      case $1 in
        "" | 0.0.0.0 | :: | "[::]" | "*" | localhost) echo 127.0.0.1;;
        *) echo "$1";;
      esac
    }
    # A connection with or without TLS, for scripts that speak a database's protocol themselves.
    # The server's certificate is not verified: it rarely names 127.0.0.1, and the scripts connect only to pods of their own cluster.
    uses_tls=false
    # If the server demands a client certificate, this is a PEM, PKCS #12 or JKS file with that certificate and its key.
    key_store='' key_store_password='' key_password=''
    # The seconds for which a server may be silent.
    patience=5

    is_jks() { [ "$(od -An -N4 -tx1 "$1")" = " fe ed fe ed" ]; }

    # OpenSSL cannot read JKS, so Java converts the file, once for each version of it. The copy is encrypted with the same password.
    convert_jks() {
      local copy=/guardian/key-store.p12
      if [[ ! $copy -nt $key_store ]]; then
        # `preflight` writes nothing.
        [ "${may_write:-true}" = true ] || return 1
        JAVA_TOOL_OPTIONS='' keytool -J-Xmx32m -J-XX:+UseSerialGC -importkeystore -noprompt -srckeystore "$key_store" -srcstorepass:env STORE_PASSWORD \
          -destkeystore "$copy.$BASHPID" -deststoretype PKCS12 -deststorepass:env STORE_PASSWORD >&2 && mv "$copy.$BASHPID" "$copy" || return 1
      fi
      key_store=$copy
    }

    # Prints the client certificate and its key as PEM. The files that the policy names in `with` come first.
    print_client_certificate() {
      if [ -n "${CLIENT_CERTIFICATE_FILE:-}" ]; then
        awk 1 "$CLIENT_CERTIFICATE_FILE" ${CLIENT_KEY_FILE:+"$CLIENT_KEY_FILE"}
      elif [ -z "$key_store" ]; then
        return 0
      elif grep -q -e '-----BEGIN' "$key_store"; then
        cat "$key_store"
      else
        if is_jks "$key_store"; then convert_jks || return 1; fi
        openssl pkcs12 -in "$key_store" -passin env:STORE_PASSWORD -nodes || openssl pkcs12 -legacy -in "$key_store" -passin env:STORE_PASSWORD -nodes
      fi
    }

    # run_tunnel ADDRESS PEM passes its standard input and output through TLS. The key reaches OpenSSL through a pipe, and never a disk.
    run_tunnel() {
      local client=(openssl s_client -quiet -no_ign_eof -nocommands -connect "$1")
      if [ -z "$2" ]; then exec "${client[@]}"; fi
      exec "${client[@]}" -cert <(echo "$2") -key <(echo "$2") -CAfile <(echo "$2") -pass env:KEY_PASSWORD
    }

    # open_connection HOST PORT opens descriptor 3 for requests, and 4 for responses. Call it in a subshell, whose end closes the connection.
    open_connection() {
      local pem
      if ! $uses_tls; then
        { exec 3<> "/dev/tcp/$1/$2"; } 2> /dev/null || return 1
        exec 4<&3
        return
      fi
      export STORE_PASSWORD=$key_store_password KEY_PASSWORD=${key_password:-$key_store_password}
      pem=$(print_client_certificate 2> /dev/null) || return 1
      coproc tunnel { run_tunnel "$1:$2" "$pem" 2> /dev/null; }
      tunnel_process=$!
      trap '{ kill "$tunnel_process"; wait "$tunnel_process"; } 2> /dev/null || true' EXIT
      { exec 3>&"${tunnel[1]:-}" 4<&"${tunnel[0]:-}"; } 2> /dev/null
    }

    # receive_bytes COUNT leaves the next bytes in the array `bytes`, as numbers. It is for headers: it starts no process, but is slow.
    receive_bytes() {
      local character index
      bytes=()
      for ((index = 0; index < $1; index++)); do
        IFS='' read -r -d '' -n 1 -t "$patience" -u 4 character 2> /dev/null || return 1
        printf -v "bytes[index]" %d "'$character"
        bytes[index]=$((bytes[index] & 255))
      done
    }

    # Leaves a 32-bit number whose high byte comes first in `received`.
    receive_int32() {
      receive_bytes 4 || return 1
      received=$(((bytes[0] << 24 | bytes[1] << 16 | bytes[2] << 8 | bytes[3]) - (bytes[0] > 127 ? 1 << 32 : 0)))
    }

    # Prints what may be wrong with TLS, as a sentence for the end of an error message.
    tls_advice() {
      if ! $uses_tls; then
        return
      elif ! command -v openssl > /dev/null; then
        echo " The port needs TLS, for which the hooks need the program openssl. Use an image that has it."
      elif [ -n "$key_store" ] && [ -z "${CLIENT_CERTIFICATE_FILE:-}" ]; then
        echo " The hooks use $key_store as their client certificate. If that is only valid for servers, name another one in the policy," \
          "as with.clientCertificate."
      fi
    }

    # Ends `preflight` if it could connect only after converting the key store.
    end_if_jks_is_unconverted() {
      if $uses_tls && [[ -z ${CLIENT_CERTIFICATE_FILE:-} && -r $key_store && ! /guardian/key-store.p12 -nt $key_store ]] && is_jks "$key_store"; then
        warning "The connection was not tested, because the hooks first have to convert the JKS file $key_store. Check again once the pod is guarded."
        exit 0
      fi
    }
    declare -A settings=()

    # Prints each flag of the server as `NAME VALUE`. A flag without a value is `true`.
    print_flags() {
      printf '%s\n' "$server_arguments" | awk '
        name && $0 !~ "^-" { print name, $0 }
        { name = "" }
        sub("^--?", "") { if (sub("=", " ")) print; else { name = $0; print name, "true" } }'
    }

    # Prints each value of a configuration file as `net.port 27017`, or as `port 27017` if the file has the old format.
    print_file_settings() {
      awk '
        { sub("(^|[ \t])#.*", "") }
        $0 ~ "^[A-Za-z_]+ *=" { sub(" *= *", " "); print; next }
        match($0, "^ *[A-Za-z.]+:") {
          key = substr($0, 1, RLENGTH - 1); value = substr($0, RLENGTH + 1); indent = gsub(" ", "", key)
          while (depth && indents[depth] >= indent) depth--
          depth++; indents[depth] = indent; paths[depth] = (depth > 1 ? paths[depth - 1] "." : "") key
          print paths[depth], value
        }' "$1" | tr -d "\"'\r"
    }

    add_settings() {
      local name value
      while read -r name value; do
        if [ -n "$value" ]; then settings[$name]=$value; fi
      done
    }

    # setting NAME... prints the first of these settings that the server has. Flags win over the file, so they are named first.
    setting() {
      local name
      for name; do
        if [ -n "${settings[$name]:-}" ]; then printf '%s\n' "${settings[$name]}"; return; fi
      done
    }

    # If the server demands a client certificate, the hooks use the one with which it connects to other members.
    set_up_tls() {
      uses_tls=true
      [ -n "$(setting tlsCAFile sslCAFile net.tls.CAFile net.ssl.CAFile tlsUseSystemCA setParameter.tlsUseSystemCA)" ] || return 0
      [ "$(setting {tls,ssl,net.tls.,net.ssl.}{A,a}llowConnectionsWithoutCertificates)" != true ] || return 0
      key_store=$(setting {tls,ssl}ClusterFile net.{tls,ssl}.clusterFile) key_password=$(setting {tls,ssl}ClusterPassword net.{tls,ssl}.clusterPassword)
      if [ -z "$key_store" ]; then
        key_store=$(setting tlsCertificateKeyFile sslPEMKeyFile net.tls.certificateKeyFile net.ssl.PEMKeyFile)
        key_password=$(setting tlsCertificateKeyFilePassword sslPEMKeyPassword net.tls.certificateKeyFilePassword net.ssl.PEMKeyPassword)
      fi
      key_store=$(server_path "$key_store")
    }

    # Sets `host` and `port`.
    choose_port() {
      local addresses
      port=$(setting port net.port) addresses=$(setting bind_ip net.bindIp) host=127.0.0.1
      if [ "$(setting shardsvr)" = true ] || [ "$(setting sharding.clusterRole)" = shardsvr ]; then port=${port:-27018}; fi
      if [ "$(setting configsvr)" = true ] || [ "$(setting sharding.clusterRole)" = configsvr ]; then port=${port:-27019}; fi
      port=${port:-27017}
      if [[ $(setting bind_ip_all net.bindIpAll) != true && ! $addresses =~ 127.0.0.1|localhost|0.0.0.0 ]]; then host=$(local_address "${addresses%%,*}"); fi
      if [[ $(setting tlsMode sslMode net.tls.mode net.ssl.mode) = require* ]]; then set_up_tls; fi
    }

    find_server() {
      local file
      find_process mongod || return 1
      settings=()
      add_settings < <(print_flags)
      file=$(server_path "$(setting config f)")
      if [ -r "$file" ]; then add_settings < <(print_file_settings "$file"; print_flags); fi
      choose_port
    }

    # send_hello HOST PORT leaves the bytes of the response in `response`, as hexadecimal numbers with a space before each.
    send_hello() {
      response=$(
        open_connection "$1" "$2" || exit 1
        # An OP_MSG with the document {hello: 1, $db: "admin"}.
        printf '\x34\0\0\0\x01\0\0\0\0\0\0\0\xdd\x07\0\0\0\0\0\0\0\x1f\0\0\0\x10hello\0\x01\0\0\0\x02$db\0\x06\0\0\0admin\0\0' >&3
        receive_bytes 4 && ((bytes[2] + bytes[3] == 0)) || exit 1
        head -c $((bytes[0] + (bytes[1] << 8) - 4)) <&4 | od -An -v -tx1 | tr -d '\n'
      ) && find_field 08 isWritablePrimary
    }

    require_hello() {
      find_server || fail "mongod does not run in $GUARDIAN_POD. Read its log: kubectl -n $GUARDIAN_NAMESPACE logs $GUARDIAN_POD"
      send_hello "$host" "$port" || fail "mongod does not answer on port $port in $GUARDIAN_POD.$(tls_advice)"
    }

    # find_field TYPE NAME leaves the bytes from a BSON element's value on in `value`, three characters for each. It fails if there is no such element.
    find_field() {
      local pattern=" $1" byte i
      for ((i = 0; i < ${#2}; i++)); do
        printf -v byte ' %02x' "'${2:i:1}"
        pattern+=$byte
      done
      [[ $response =~ $pattern\ 00\ (.*) ]] && value=${BASH_REMATCH[1]}
    }

    is_true() { find_field 08 "$1" && [ "${value:0:2}" = 01 ]; }

    # number_field TYPE NAME prints a 64-bit number, such as a date in milliseconds or a timestamp of the oplog.
    number_field() {
      find_field "$1" "$2" && echo $((16#${value:21:2}${value:18:2}${value:15:2}${value:12:2}${value:9:2}${value:6:2}${value:3:2}${value:0:2}))
    }

    text_field() {
      find_field 02 "$1" || return 1
      value=${value:11}
      value=${value%% 00*}
      printf '%b\n' "${value// /\\x}"
    }

    # A server that waits for its replica set has `isreplicaset` in place of `setName`.
    is_standalone() { ! find_field 02 setName && ! is_true isreplicaset; }

    # On an empty volume, the images first run a standalone server in the background, to create the users.
    is_temporary_server() { is_standalone && [ "$(setting fork)" = true ]; }

    # Prints the timestamp of the last entry in the oplog. Its upper half is the time in seconds.
    last_write() { number_field 11 ts; }

    # Prints that timestamp of the primary which this member knows.
    last_write_of_primary() (
      primary=$(text_field primary) && send_hello "${primary%:*}" "${primary##*:}" && is_true isWritablePrimary && last_write
    )

    # Runs JavaScript in mongosh, for the commands that need a login. Passwords stay in the environment.

    functions='
      const env = process.env;
      const AUTHENTICATION_FAILED = 18;

      function fail(message) {
        fs.writeSync(2, message.split("\n")[0] + "\n");
        quit(1);
      }

      // Returns the ways to log in: as the root user of the image, and with the key file, as members log in to each other.
      function logins() {
        const found = [];
        if (env.LOGIN_PASSWORD) found.push([env.LOGIN_USER, env.LOGIN_PASSWORD, "admin"]);
        if (env.LOGIN_KEY_FILE) {
          const text = fs.readFileSync(env.LOGIN_KEY_FILE, "utf8");
          found.push(["__system", (text.match(new RegExp("^- (.*)", "m"))?.[1] ?? text).replace(new RegExp("\\s", "g"), ""), "local"]);
        }
        return found;
      }

      function connectTo(address, options) {
        if (env.LOGIN_TLS === "true") options += "&tls=true&tlsAllowInvalidCertificates=true&tlsAllowInvalidHostnames=true";
        if (env.LOGIN_CERTIFICATE) options += "&tlsCertificateKeyFile=" + encodeURIComponent(env.LOGIN_CERTIFICATE);
        if (env.LOGIN_KEY_PASSWORD) options += "&tlsCertificateKeyFilePassword=" + encodeURIComponent(env.LOGIN_KEY_PASSWORD);
        const open = (login, source) => new Mongo(`mongodb://${login}${address}/?serverSelectionTimeoutMS=5000&${source}${options}`);
        for (const [user, password, source] of logins()) {
          try {
            const client = open(`${encodeURIComponent(user)}:${encodeURIComponent(password)}@`, `authSource=${source}&`);
            // The client logs in with its first command.
            client.getDB("admin").runCommand({ ping: 1 });
            return client;
          } catch (error) {
            if (error.code !== AUTHENTICATION_FAILED) throw error;
          }
        }
        return open("", "");
      }

      const thisMember = () => connectTo(env.LOGIN_ADDRESS, "directConnection=true&readPreference=secondaryPreferred");
    '

    # run_mongosh PROGRAM. mongosh writes a log into its home folder, which is removed afterwards. `preflight` gives it one in which it cannot write.
    run_mongosh() {
      local key_file home=/dev/null status=0
      if [ "${may_write:-true}" = true ]; then home=$(mktemp -d /guardian/mongosh.XXXXXX) || return 1; fi
      key_file=$(server_path "$(setting keyFile security.keyFile)")
      [ -r "$key_file" ] || key_file=''
      LOGIN_USER=$(first_secret MONGO_INITDB_ROOT_USERNAME MONGODB_INITDB_ROOT_USERNAME MONGODB_ROOT_USER | grep . || echo root) \
        LOGIN_PASSWORD=$(first_secret MONGO_INITDB_ROOT_PASSWORD MONGODB_INITDB_ROOT_PASSWORD MONGODB_ROOT_PASSWORD) LOGIN_KEY_FILE=$key_file \
        LOGIN_ADDRESS=$host:$port LOGIN_TLS=$uses_tls LOGIN_CERTIFICATE=${CLIENT_CERTIFICATE_FILE:-$key_store} LOGIN_KEY_PASSWORD=$key_password \
        HOME=$home mongosh --nodb --quiet --norc --eval "$functions try { $1 } catch (error) { fail(error.message); } quit(0);" || status=$?
      if [ -d "$home" ]; then rm -rf "$home"; fi
      return "$status"
    }

    login_advice="Set MONGO_INITDB_ROOT_USERNAME and MONGO_INITDB_ROOT_PASSWORD in the container to those of a user with the role root or clusterManager."

    # The common parts of the tasks dump, load and verify. The script that includes this file has a function for each task, and `fail`.

    # The first line of a dump is HEADER with the kind of the database. The number is the version of the format.
    HEADER='-- stateful-guardian dump 1'
    END_MARK='stateful-guardian: end of dump'
    # This file exists from the first change that `load` makes until it has succeeded.
    INCOMPLETE=/guardian/load-is-incomplete

    # Ends a dump that has printed nothing yet. With this exit code, `guardian run` tries the next pod.
    decline() {
      echo "$GUARDIAN_POD may have old data, so it makes no dump: $1." >&2
      exit 75
    }

    # read_header KIND reads the first line of the input, and leaves the words after KIND in `header_options`.
    read_header() {
      IFS='' read -r header || true
      case $header in
        "$HEADER $1" | "$HEADER $1 "*) header_options=${header#"$HEADER $1"};;
        *) fail "Standard input is not a dump of $1 that the task dump has written. Nothing was changed.";;
      esac
    }

    # refuse_data WHAT ends a load into a database that is in use.
    refuse_data() { fail "The database already has data ($1). Nothing was changed. Load the dump into a new installation."; }

    begin_load() { : > "$INCOMPLETE"; }

    # fail_load REASON ends a load that has begun.
    fail_load() { fail "The dump was not loaded completely: $1. Delete this installation with its PVCs before you try again."; }

    # report_content COUNT SUMMARY ends `verify`.
    report_content() {
      [ "$1" -gt 0 ] || fail "The database is empty: $2."
      echo "$2"
    }

    run_task() {
      case ${GUARDIAN_HOOK#tasks.} in
        dump) dump;;
        load)
          load
          rm "$INCOMPLETE";;
        verify)
          [ ! -e "$INCOMPLETE" ] || fail "The database is incomplete, because the task load has failed or is still running."
          verify;;
        *) fail "This script is for the tasks dump, load and verify, and not for $GUARDIAN_HOOK.";;
      esac
    }

    COLLECTIONS='
      const client = thisMember();
      const collections = [];
      for (const name of client.getDBNames().filter(name => !["config", "local"].includes(name))) {
        const database = client.getDB(name);
        for (const found of database.getCollectionInfos({}, { nameOnly: true })) {
          if (found.type !== "view" && !found.name.startsWith("system.")) collections.push(database.getCollection(found.name));
        }
      }
    '

    # yaml_line KEY VALUE prints a line of the tools' configuration file.
    yaml_line() {
      local quote=\'
      printf "%s: '%s'\n" "$1" "${2//$quote/$quote$quote}"
    }

    # run_tool PROGRAM [OPTION...] logs in as the root user of the image, or else with the key file. Passwords reach the tool through a pipe.
    run_tool() {
      local user password key_file certificate=${CLIENT_CERTIFICATE_FILE:-$key_store}
      user=$(first_secret MONGO_INITDB_ROOT_USERNAME MONGODB_INITDB_ROOT_USERNAME MONGODB_ROOT_USER)
      password=$(first_secret MONGO_INITDB_ROOT_PASSWORD MONGODB_INITDB_ROOT_PASSWORD MONGODB_ROOT_PASSWORD)
      key_file=$(server_path "$(setting keyFile security.keyFile)")
      if [ -n "$password" ]; then
        set -- "$@" --username="${user:-root}" --authenticationDatabase=admin
      elif [ -r "$key_file" ]; then
        password=$({ sed -n 's/^- //p' "$key_file" | grep -m 1 . || cat "$key_file"; } | tr -d ' \t\r\n')
        set -- "$@" --username=__system --authenticationDatabase=local
      fi
      if $uses_tls; then set -- "$@" --ssl --tlsInsecure ${certificate:+"--sslPEMKeyFile=$certificate"}; fi
      # One collection at a time keeps the tool's memory small, which counts towards the limit of the server's container.
      GOMEMLIMIT=64MiB "$@" --host="$host" --port="$port" --archive --numParallelCollections=1 \
        --config=<(yaml_line password "$password"; yaml_line sslPEMKeyPassword "$key_password")
    }

    require_tool() { command -v "$1" > /dev/null || fail "The image lacks $1. Use an image that has the MongoDB Database Tools."; }

    require_current_data() {
      local newest
      if is_true isWritablePrimary; then return; fi
      is_true secondary || decline "it is neither the primary nor a secondary"
      newest=$(last_write_of_primary) || decline "it reaches no primary"
      (((newest >> 32) - ($(last_write) >> 32) <= 300)) || decline "it is more than 5 minutes behind the primary"
    }

    dump() {
      require_tool mongodump
      [ -z "$(setting shardsvr configsvr sharding.clusterRole)" ] ||
        fail "$GUARDIAN_POD has only a part of a sharded cluster. Back that up through mongos, or with Percona Backup for MongoDB."
      if is_standalone; then
        echo "$HEADER mongodb"
        run_tool mongodump
      else
        require_current_data
        echo "$HEADER mongodb oplog"
        run_tool mongodump --oplog --readPreference=secondaryPreferred
      fi
    }

    # mongorestore notices a truncated archive. Without --drop, users that exist keep their passwords.
    load() {
      require_tool mongorestore
      is_true isWritablePrimary || fail "$GUARDIAN_POD is not the primary. Load the dump in the primary."
      used=$(run_mongosh "$COLLECTIONS"'
        for (const collection of collections) {
          if (collection.findOne()) print(collection.getFullName());
        }' < /dev/null)
      [ -z "$used" ] || refuse_data "collection ${used%%$'\n'*}"
      read_header mongodb
      begin_load
      run_tool mongorestore --stopOnError --batchSize=100 ${header_options:+--oplogReplay} || fail_load "mongorestore has failed"
    }

    verify() {
      summary=$(run_mongosh "$COLLECTIONS"'
        let documents = 0;
        for (const collection of collections) {
          const result = collection.validate();
          if (!result.valid) fail(`The database is damaged: ${collection.getFullName()}: ${result.errors[0]}`);
          documents += collection.countDocuments();
        }
        print(`${documents} documents in ${collections.length} collections`);' < /dev/null)
      report_content "${summary%% *}" "$summary"
    }

    require_hello
    run_task
  drill.sh: |
    #!/bin/sh
    # The commands of `guardian drill`, which runs them only in its own copy of the database.
    set -eu
    program='
      const env = process.env;
      const setting = name => env[name] || (env[name + "_FILE"] ? fs.readFileSync(env[name + "_FILE"], "utf8").trim() : "");
      const password = setting("MONGO_INITDB_ROOT_PASSWORD");
      const login = password ? `${encodeURIComponent(setting("MONGO_INITDB_ROOT_USERNAME") || "root")}:${encodeURIComponent(password)}@` : "";
      const open = (host, options) => new Mongo(`mongodb://${login}${host}/?serverSelectionTimeoutMS=5000&${options}`).getDB("guardian_drill");
      const thisMember = () => open("127.0.0.1", "directConnection=true&readPreference=secondaryPreferred");
      const replicaSet = seconds =>
        open(env.GUARDIAN_HOST, `directConnection=false&w=majority&wtimeoutMS=${seconds}000&socketTimeoutMS=${seconds + 1}000&connectTimeoutMS=3000`);

      if (env.GUARDIAN_HOOK === "drill.session") {
        const numbers = replicaSet(5).numbers, input = fs.openSync("/dev/stdin", "r"), line = Buffer.alloc(32);
        // The driver finds a new primary by itself. After six errors in a row, it may know only members that are gone.
        for (let errors = 0, size; errors < 6 && (size = fs.readSync(input, line)) > 0; ) {
          const number = Number(line.toString("utf8", 0, size));
          // The driver has to see whether the server closed the connection during the blocking read. Otherwise, it waits forever for an answer.
          sleep(1);
          try {
            numbers.replaceOne({ _id: number }, { at: new Date() }, { upsert: true });
            fs.writeSync(1, `${number}\n`);
            errors = 0;
          } catch (error) {
            fs.writeSync(1, `${error.message.split("\n")[0]}\n`);
            errors++;
          }
        }
      } else if (env.GUARDIAN_HOOK === "drill.list") {
        print(thisMember().numbers.distinct("_id").join("\n"));
      } else if (env.GUARDIAN_HOOK === "drill.members") {
        const { members } = thisMember().adminCommand({ replSetGetStatus: 1 });
        print(members.map(member => member.name).join("\n"));
      } else {
        // The text is random, so that compression leaves its size.
        const filler = replicaSet(30).filler;
        for (let n = 0; n < Number(env.GUARDIAN_MEGABYTES); n++) filler.insertOne({ text: crypto.randomBytes(750000).toString("base64") });
      }
      quit(0);
    '
    # mongosh writes a log into its home folder.
    HOME=$([ -w /guardian ] && echo /guardian || echo /tmp)
    export HOME
    exec mongosh --nodb --quiet --norc --eval "$program"
