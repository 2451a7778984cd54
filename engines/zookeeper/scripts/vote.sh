#!/bin/bash
# Gives this pod a vote as soon as it has copied the data, because only then it serves clients.
set -eu
: "${CLIENT_SERVICE:=zookeeper-client}"
member=server.$((GUARDIAN_ORDINAL + 1))=$GUARDIAN_POD.$GUARDIAN_SERVICE:2888:3888:participant
# After a restart, it may have its vote already. It may also be the only one left, and go-on-alone.sh does not run beside this.
list=$(sed -n 's/^dynamicConfigFile=//p' /data/zookeeper/zoo.cfg)
if [ "$GUARDIAN_HOOK" = rejoin ] && grep -F "$member" "$list"; then exit 0; fi
until (exec 3<> /dev/tcp/127.0.0.1/2181 && echo srvr >&3 && grep -q ^Mode <&3); do sleep 1; done
# shellcheck disable=SC2086 # The value is one word, or a list of words.
until zkCli.sh -server $CLIENT_SERVICE config | grep -F "$member"; do
  zkCli.sh -server $CLIENT_SERVICE reconfig -add "$member;2181" || sleep 1
done
