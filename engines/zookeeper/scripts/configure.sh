#!/bin/bash
# Writes the configuration. It names the list of members, which ZooKeeper keeps up to date.
set -eu
: "${CLIENT_SERVICE:=zookeeper-client}"
data=/data/zookeeper id=$((GUARDIAN_ORDINAL + 1)) self=$GUARDIAN_POD.$GUARDIAN_SERVICE:2888:3888
list=$(grep -s ^dynamicConfigFile= $data/zoo.cfg | cut -d= -f2)
case $GUARDIAN_DATA in member) has_data=true;; unknown) has_data=$([ ! -d $data/version-2 ] || echo true);; *) has_data=;; esac
if [ "$has_data" ] && [ ! -e $data/first ] && ! grep -qs "^server.$id=$self:participant" "$list"; then
  echo "this member was not set up by this script, which would take its vote: copy its data into an ensemble that is" >&2
  exit 1
fi
# With a volume that was restored from a snapshot, it would have forgotten what it has acknowledged.
# shellcheck disable=SC2086 # The value is one word, or a list of words.
is_outdated() { [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" = copy/exists ] && (exec 3<> /dev/tcp/$CLIENT_SERVICE/2181) 2> /dev/null; }
if [ "$GUARDIAN_DATA" = left ] || is_outdated || ! grep -qs "^server.$id=$self:participant" "$list"; then
  list=$data/first
  # The list of a restored copy names the members of the original, which it would join. So its first pod makes a cluster of its own, too.
  if [[ "$GUARDIAN_ORDINAL/$GUARDIAN_DATA/$GUARDIAN_CLUSTER" = 0/@(*/new|copy/unknown) ]]; then
    members="server.$id=$self:participant;2181"
    rm -f $data/zoo.cfg.dynamic*
  else
    # shellcheck disable=SC2086 # The value is one word, or a list of words.
    until (exec 3<> /dev/tcp/$CLIENT_SERVICE/2181) 2> /dev/null; do sleep 1; done
    # A member whose volume is lost never comes back. An empty one that is taken for it could outvote what it has acknowledged.
    # shellcheck disable=SC2086 # The value is one word, or a list of words.
    until others=$(zkCli.sh -server $CLIENT_SERVICE config | grep ^server) && ! grep "^server.$id=" <<< "$others"; do
      zkCli.sh -server $CLIENT_SERVICE reconfig -remove $id || sleep 1
    done
    # With this list it finds the others, and cannot elect anybody. It copies their data from the beginning.
    members=$others$'\n'"server.$id=$self:observer;2181"
    rm -rf $data
  fi
  mkdir -p $data
  echo $id > $data/myid
  echo "$members" > $list
fi
# ZooKeeper tells the others its address once, as DNS has it now. If that is still the one of the last pod, they can never answer. A pod may have several.
until getent hosts "$GUARDIAN_POD.$GUARDIAN_SERVICE" | cut -d' ' -f1 | grep -xF "$(hostname -i | tr ' ' '\n')"; do sleep 1; done
{ cat /config/zoo.cfg; echo "dynamicConfigFile=$list"; } > $data/zoo.cfg.new
mv $data/zoo.cfg.new $data/zoo.cfg
