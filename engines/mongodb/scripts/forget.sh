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
# shellcheck disable=SC2016 # Another program reads this text.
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
