#!/bin/bash
# The commands of `guardian drill`, which runs them only in its own copy of the database.
set -eu
. ./client.sh

# With three shards and one replica, no node has all numbers, so they survive only if each node waits for the others.
write_number() {
  host=$GUARDIAN_HOST seconds=5
  connect || return 1
  send GET 'guardian-drill/_settings?local=true&filter_path=none'
  if [ "$status" = 404 ]; then
    ask PUT guardian-drill '{"settings": {"number_of_shards": 3, "number_of_replicas": 1, "max_result_window": 1000000}}' || return 1
  fi
  ask PUT "guardian-drill/_doc/$GUARDIAN_NUMBER?timeout=3s" '{}'
}

list_numbers() {
  connect && ask POST guardian-drill/_refresh || return 1
  ask GET 'guardian-drill/_search?size=1000000&preference=_local&allow_partial_search_results=false&filter_path=hits.hits._id' || return 1
  echo "$answer" | tr ',' '\n' | tr -dc '0-9\n'
}

list_members() {
  connect && ask GET '_cat/nodes?h=name' && printf %s "$answer"
}

case $GUARDIAN_HOOK in
  drill.write) write_number;;
  drill.list) list_numbers;;
  drill.members) list_members;;
esac || fail "$problem."
