# shellcheck shell=sh disable=SC2086,SC2154 # REDIS_CLI has options, and the including script sets the variables.
# The commands of `guardian drill`. The including script defines `find_primary`, which sets `host` and `port`.

# In Redis Cluster, the tag puts the keys into the first shard.
key='guardian-drill{b}'

case $GUARDIAN_HOOK in
drill.write)
  find_primary
  exec $REDIS_CLI -e -c -h "$host" -p "$port" sadd "$key" "$GUARDIAN_NUMBER";;
drill.session)
  find_primary
  # After an error, the client prints an empty line, too. It starts again when it has no connection to a primary.
  while read -r number; do
    echo "eval \"redis.call('sadd', KEYS[1], ARGV[1]); return ARGV[1]\" 1 $key $number"
  done | $REDIS_CLI -c -h "$host" -p "$port" 2>&1 | while read -r answer; do
    case $answer in "" | "-> Redirected"*) ;; "Could not connect"* | Error:* | *READONLY*) echo;; *) echo "$answer";; esac
  done;;
drill.list)
  if [ "$(field cluster_enabled "$(cli info cluster)")" != 1 ]; then exec $REDIS_CLI -e smembers "$key"; fi
  numbers=$(printf '%s\n' readonly "smembers $key" | $REDIS_CLI)
  case $numbers in *MOVED*) echo none;; *[A-Z][A-Z][A-Z]*) fail "$numbers";; *) echo "${numbers#OK}";; esac;;
drill.fill)
  time=$(date +%s)
  for piece in $(seq "$GUARDIAN_MEGABYTES"); do cli -c setrange "$key:$time:$piece" 999999 x > /dev/null; done;;
esac
