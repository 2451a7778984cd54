#!/bin/sh
# Creates the replica set, and changes its members and its primary.
set -eu

. ./client.sh

# shellcheck disable=SC2016 # mongosh reads this text.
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

. ../../mongodb-basic/scripts/heartbeats.js

  function stepDown(host) {
    const admin = logIn(host);
    awaitFreshHeartbeats(admin, address => tryLogIn(address.split(":")[0]));
    admin.runCommand({ replSetStepDown: 11, secondaryCatchUpPeriodSecs: 10 });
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
