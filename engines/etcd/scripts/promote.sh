#!/bin/sh
# Gives a learner its vote, which etcd refuses until it has copied the data.
set -eu
others=
for peer in $GUARDIAN_PEERS; do others="${others:+$others,}http://$peer:2379"; done
while
  # Its id, and whether it is a learner, after whether it leads. Since etcd 3.6, there are other columns before.
  status=$(etcdctl endpoint status | awk -F', ' '{ for (i = 5; i < NF; i++) if ($i ~ /^(true|false)$/) { print $2, $(i + 1); exit } }')
  [ "${status#* }" != false ]
do
  etcdctl --endpoints="$others" member promote "${status% *}" || sleep 1
done
