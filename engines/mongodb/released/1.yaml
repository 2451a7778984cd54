# Policy for the StatefulSet mongodb, with MongoDB 7.0. Apply it before the StatefulSet.
# It is for a replica set without shards or arbiters, with at most seven members. The primary steps down before its pod goes.
# A member that is too far behind never ends its `rejoin`: delete its PVC and its pod, and it copies everything.
apiVersion: v1
kind: ConfigMap
metadata:
  name: mongodb-policy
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
  hello.sh: |
    #!/bin/bash
    # The role, or the time of the last write. This sends `hello` in MongoDB's protocol, because mongosh needs more than a second to start.
    set -eu
    exec 3<> /dev/tcp/127.0.0.1/27017
    printf '\x34\0\0\0\x01\0\0\0\0\0\0\0\xdd\x07\0\0\0\0\0\0\0\x1f\0\0\0\x10hello\0\x01\0\0\0\x02$db\0\x06\0\0\0admin\0\0' >&3
    size=$(dd bs=1 count=4 <&3 2> /dev/null | od -An -tu4)
    answer=$(head -c $((size - 4)) <&3 | od -An -v -tx1)
    answer=${answer//$'\n'/}
    # Puts the bytes after a field's name into `value`.
    field() {
      local name= byte i
      for ((i = 0; i < ${#1}; i++)); do printf -v byte ' %02x' "'${1:i:1}"; name+=$byte; done
      [[ $answer =~ $name\ 00(.{36}) ]] && read -ra value <<< "${BASH_REMATCH[1]}"
    }
    if [ "$GUARDIAN_HOOK" != role ]; then
      field lastWriteDate
      echo $((16#${value[5]}${value[4]}${value[3]}${value[2]}${value[1]}${value[0]} / 1000))
    elif field isWritablePrimary && [ "${value[0]}" = 01 ] && field electionId; then
      echo "primary $((16#${value[8]}${value[9]}${value[10]}${value[11]}))"
    elif field secondary && [ "${value[0]}" = 01 ]; then
      echo secondary
    else
      echo other
    fi
  forget.sh: |
    #!/bin/bash
    # A member whose volume is lost or restored has forgotten what it has acknowledged. It loses its vote before it starts, and gets it back with the data.
    set -eu
    case $GUARDIAN_DATA/$GUARDIAN_CLUSTER in
      left/* | copy/exists) find "${DATA_FOLDER:=/data/db}" -mindepth 1 -maxdepth 1 ! -name lost+found -exec rm -rf {} +;;
      new/exists) ;;
      *) exit 0;;
    esac
    read -ra peers <<< "$GUARDIAN_PEERS"
    read -ra empty <<< "$GUARDIAN_NEW_PEERS"
    # Without a majority the others elect no primary, which could remove it. Then it copies the data as the member that it was.
    if (((${#peers[@]} - ${#empty[@]}) * 2 <= GUARDIAN_REPLICAS)); then exit 0; fi
    HOME=/tmp exec mongosh --nodb --quiet --norc --eval '
      const { GUARDIAN_PEERS: peers, GUARDIAN_POD: pod, MONGO_INITDB_ROOT_USERNAME: user, MONGO_INITDB_ROOT_PASSWORD: password } = process.env;
      for (;;) {
        for (const peer of peers.split(" ")) {
          try {
            const admin = new Mongo(`mongodb://${peer}/?directConnection=true&serverSelectionTimeoutMS=2000`).getDB("admin");
            if (!admin.hello().isWritablePrimary) continue;
            if (password) admin.auth(user || "root", password);
            const { config } = admin.runCommand({ replSetGetConfig: 1 });
            const members = config.members.filter(member => !member.host.startsWith(pod + "."));
            if (members.length < config.members.length) admin.runCommand({ replSetReconfig: { ...config, members, version: config.version + 1 } });
            quit(0);
          } catch (error) { print(`${peer}: ${error.message}`) }
        }
        sleep(1000);
      }'
  member.sh: |
    #!/bin/sh
    # Creates the replica set, and changes its members and its primary.
    HOME=/tmp exec mongosh --nodb --quiet --norc --eval '
      const { GUARDIAN_HOOK: hook, GUARDIAN_POD: pod, GUARDIAN_ABOUT: about, GUARDIAN_PEERS: peers } = process.env;
      const { GUARDIAN_SERVICE: service, GUARDIAN_NAMESPACE: namespace, MONGO_INITDB_ROOT_USERNAME: user, MONGO_INITDB_ROOT_PASSWORD: password } = process.env;
      const open = host => new Mongo(`mongodb://${host}/?directConnection=true&serverSelectionTimeoutMS=2000`).getDB("admin");
      const logIn = admin => { if (password) admin.auth(user || "root", password); return admin };
      const until = ask => {
        for (;; sleep(500)) {
          try { const answer = ask(); if (answer) return answer } catch (error) { print(error.message) }
        }
      };
      const primary = () => logIn(until(() => {
        for (const host of ["127.0.0.1", ...peers.split(" ")]) {
          try { const admin = open(host); if (admin.hello().isWritablePrimary) return admin } catch (error) { print(`${host}: ${error.message}`) }
        }
      }));
      const members = admin => admin.runCommand({ replSetGetConfig: 1 }).config.members;
      const setMembers = (admin, members) => {
        const { config } = admin.runCommand({ replSetGetConfig: 1 });
        admin.runCommand({ replSetReconfig: { ...config, members, version: config.version + 1 } });
      };
      const stepDown = admin => admin.runCommand({ replSetStepDown: 11, secondaryCatchUpPeriodSecs: 10 });
      const isOf = (name, host) => host.startsWith(name + ".");
      const self = until(() => open("127.0.0.1"));

      if (hook == "bootstrap") {
        // A server without users accepts this from its own pod without a password. The entry point of the public image creates the user itself.
        let hasUser = true;
        try { logIn(self) } catch { hasUser = false }
        if (!self.hello().setName) self.runCommand({ replSetInitiate: {} });
        until(() => self.hello().isWritablePrimary);
        if (!hasUser) { self.runCommand({ createUser: user || "root", pwd: password, roles: ["root"] }); logIn(self) }
        setMembers(self, [{ ...members(self)[0], host: `${pod}.${service}.${namespace}.svc:27017` }]);
      } else if (hook == "switchover") {
        if (self.hello().isWritablePrimary) stepDown(logIn(self));
      } else if (hook == "leave") {
        let admin = primary();
        while (isOf(about, admin.hello().me)) { stepDown(admin); admin = primary() }
        setMembers(admin, members(admin).filter(member => !isOf(about, member.host)));
      } else {
        const admin = primary(), others = members(admin), written = admin.hello().lastWrite.lastWriteDate;
        if (!others.some(member => isOf(pod, member.host))) {
          const _id = others.reduce((highest, member) => Math.max(highest, member._id), 0) + 1;
          setMembers(admin, [...others, { _id, host: others[0].host.replace(/^[^.]*/, pod) }]);
        }
        until(() => { const now = self.hello(); return (now.isWritablePrimary || now.secondary) && now.lastWrite.lastWriteDate >= written });
      }
      print("done");'
