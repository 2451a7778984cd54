#!/bin/bash
# Makes a cluster of this member alone, with the data that it has, if all others have lost theirs. They join it then.
set -eu
exec 3<> /dev/tcp/127.0.0.1/2181
echo srvr >&3
if grep ^Mode <&3; then exit; fi # enough of them are back
if [ "$GUARDIAN_DATA" != member ] || [ -z "$GUARDIAN_PEERS" ] || [ "$GUARDIAN_NEW_PEERS" != "$GUARDIAN_PEERS" ]; then
  echo "this is no member, or other members still have their data, so they have to come back: of $GUARDIAN_PEERS, only these have none: $GUARDIAN_NEW_PEERS" >&2
  exit 1
fi
cd /data/zookeeper
echo "server.$(cat myid)=$GUARDIAN_POD.$GUARDIAN_SERVICE:2888:3888:participant;2181" > first
rm -f zoo.cfg.dynamic.next
sed -i "s,^dynamicConfigFile=.*,dynamicConfigFile=$PWD/first," zoo.cfg
# ZooKeeper starts again with this list. The script ends first, so that its success is known.
setsid sh -c 'sleep 1; kill 1' > /dev/null 2>&1 &
