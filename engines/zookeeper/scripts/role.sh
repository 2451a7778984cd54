#!/bin/bash
# Prints `leader 3`, with an epoch that grows with each election, or `follower`.
set -eu
exec 3<> /dev/tcp/127.0.0.1/2181
echo srvr >&3
mode=
while read -r key value; do
  case $key in
    Zxid:) epoch=$((value >> 32));;
    Mode:) mode=$value;;
  esac
done <&3
case $mode in
  "") echo "ZooKeeper serves nobody now" >&2; exit 1;;
  leader) echo "leader $epoch";;
  *) echo "$mode";;
esac
