#!/bin/sh
# shellcheck disable=SC2086 # REDIS_CLI has options.
# The commands of `guardian drill`, which runs them only in its own copy of the database.
set -eu
. ./client.sh
# A headless Service leads to any member, so the clients then ask which one is the primary.
primary() {
  if [ "$GUARDIAN_HOST" != "$GUARDIAN_SERVICE" ]; then echo "$GUARDIAN_HOST"; return; fi
  pod=$(timeout 2 $REDIS_CLI -e -h "$GUARDIAN_HOST" hget guardian primary)
  [ -n "$pod" ] || { echo "The members name no primary yet" >&2; exit 1; }
  echo "$pod.$GUARDIAN_SERVICE"
}

case $GUARDIAN_HOOK in
drill.write)
  host=$(primary)
  exec $REDIS_CLI -e -h "$host" sadd guardian-drill "$GUARDIAN_NUMBER";;
drill.session)
  host=$(primary)
  # After an error, redis-cli prints an empty line, too. Once it has no connection, the client has to start again.
  while read -r number; do
    echo "eval \"redis.call('sadd', 'guardian-drill', ARGV[1]); return ARGV[1]\" 0 $number"
  done | $REDIS_CLI -h "$host" 2>&1 | while read -r answer; do
    case $answer in "") ;; "Could not connect"* | Error:*) echo;; *) echo "$answer";; esac
  done;;
drill.list) exec $REDIS_CLI -e smembers guardian-drill;;
drill.fill)
  host=$(primary) time=$(date +%s)
  for piece in $(seq "$GUARDIAN_MEGABYTES"); do
    cli -h "$host" setrange "guardian-filler:$time:$piece" 999999 x > /dev/null
  done;;
esac
