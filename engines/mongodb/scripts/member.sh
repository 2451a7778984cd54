#!/bin/sh
# Creates the replica set, and changes its members and its primary.
# shellcheck disable=SC2016 # Another program reads this text.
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
