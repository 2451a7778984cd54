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
          return connectTo(host).hello();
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
          return connectTo(host).hello();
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
