#!/bin/sh
# The commands of `guardian drill`, which runs them only in its own copy of the database.
set -eu
# A headless Service leads to any member, so the clients then ask which one is the primary.
primary() {
  if [ "$GUARDIAN_HOST" != "$GUARDIAN_SERVICE" ]; then echo "$GUARDIAN_HOST"; return; fi
  pod=$(timeout 2 redis-cli -e -h "$GUARDIAN_HOST" hget guardian primary)
  [ -n "$pod" ] || { echo "The members name no primary yet" >&2; exit 1; }
  echo "$pod.$GUARDIAN_SERVICE"
}

case $GUARDIAN_HOOK in
drill.write)
  host=$(primary)
  exec redis-cli -e -h "$host" sadd guardian-drill "$GUARDIAN_NUMBER";;
drill.session)
  host=$(primary)
  # After an error, redis-cli prints an empty line, too. Once it has no connection, the client has to start again.
  while read -r number; do
    echo "eval \"redis.call('sadd', 'guardian-drill', ARGV[1]); return ARGV[1]\" 0 $number"
  done | redis-cli -h "$host" 2>&1 | while read -r answer; do
    case $answer in "") ;; "Could not connect"* | Error:*) echo;; *) echo "$answer";; esac
  done;;
drill.list) exec redis-cli -e smembers guardian-drill;;
drill.fill)
  host=$(primary) time=$(date +%s)
  for piece in $(seq "$GUARDIAN_MEGABYTES"); do
    redis-cli -e -h "$host" setrange "guardian-filler:$time:$piece" 999999 x > /dev/null
  done;;
esac
