# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# What the tests of Redis and Valkey share. The including file sets `engine`, and may replace the variables and functions that follow.
image=server policies=(redis-basic redis redis-failover redis-sentinel)
product=redis server_options=() application_options=()
fill_special() { :; }
special_content() { :; }
special_checks() { :; }

# shellcheck source=/dev/null
. "$here/redis/checks.sh"
# shellcheck source=/dev/null
. "$here/redis/hooks.sh"

cli() { in_pod "$1" sh -c 'REDISCLI_AUTH=$REDIS_PASSWORD "$0" -e "$@"' "$product-cli" -p "${port_of[$1]}" "${@:2}"; }

# commands POD runs the lines of its input, of which none may fail.
commands() { if cli "$1" --no-raw | grep -F '(error)'; then die "a command has failed in $1"; fi; }

start_server() {
  serve "$1" "$product-server" --port "${port_of[$1]}" --dir /data --requirepass "$2" --masterauth "$2" --repl-diskless-sync-delay 0 \
    --enable-debug-command yes "${server_options[@]}" "${@:3}"
}

# install POD PASSWORD [OPTION...] names the primary in the data, like the full policies.
install() {
  new_pod "$1" "REDIS_PASSWORD=$2"
  start_server "$@"
  eventually cli "$1" hset guardian primary "$1" epoch 1
}

fill() {
  commands "$1" <<'COMMANDS'
eval "for n = 1, 20000 do redis.call('set', 'order:' .. n, redis.sha1hex(n)) end" 0
set "odd\x00\r\n \"'" "\xff\x00" exat 4000000000
set "" "the empty key"
set counter 42
setbit bitmap 100000 1
pfadd visitors ann bob
geoadd places 13.36 38.11 Palermo
sadd numbers 1 2 3
sadd words a b
zadd scores 1.5 ann -inf bob 0.1 eve
hset profile name ann "" ""
xadd events 1-1 kind sale
xadd events 2-1 kind refund
xadd events 3-1 kind sale
xgroup create events readers 0
xgroup createconsumer events readers idle
xreadgroup group readers ann count 2 streams events >
xdel events 2-1
xgroup create no-events readers $ mkstream
eval "for n = 1, 6000 do redis.call('rpush', 'large-list', n .. ('x'):rep(1000)) end return redis.call('expireat', 'large-list', 4000000000)" 0
eval "for n = 1, 6000 do redis.call('xadd', 'large-stream', n, 'text', ('x'):rep(1000)) end" 0
xgroup create large-stream readers 0
xreadgroup group readers ann count 3 streams large-stream >
xtrim large-stream minid 3
function load "#!lua name=shop\nredis.register_function('answer', function() return 42 end)"
select 3
rpush queue a b
select 15
set guardian "of an application"
COMMANDS
  PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=$("$here/image.sh" "$engine")/python \
    python3 "$here/redis/applications.py" "redis://:old-secret@127.0.0.1:${port_of[$1]}/0" "${application_options[@]}"
  fill_special "$1"
}

# For the versions whose hash fields can expire.
fill_expiring_fields() {
  commands "$1" <<'COMMANDS'
hset cart tea 1 milk 2
hexpireat cart 4000000000 fields 1 tea
eval "for n = 1, 6000 do redis.call('hset', 'large-hash', n, ('x'):rep(1000)) end" 0
hexpireat large-hash 4000000001 fields 1 7
COMMANDS
}

expiring_fields() { cli "$1" <<< $'hpexpiretime cart fields 2 tea milk\nhpexpiretime large-hash fields 2 7 8'; }

# keys_of POD NUMBER prints each key with its type, its expiry and the server's checksum of its value, and all details of the streams.
keys_of() {
  cli "$1" -n "$2" --no-raw --scan | LC_ALL=C sort | { if [ "$2" = 0 ]; then grep -vx '"guardian"' || true; else cat; fi; } > keys
  cat keys
  awk '{ orders = /^"order:/ ? orders " " $0 : orders }
    !/^"order:/ { print "type", $0; print "pexpiretime", $0; print "debug digest-value", $0 }
    NR % 100 == 0 { print "debug digest-value", orders; orders = "" }
    END { print "debug digest-value", orders }' keys | cli "$1" -n "$2"
  cli "$1" -n "$2" --no-raw eval 'local streams = redis.call("scan", 0, "count", 1e6, "type", "stream")[2]
    table.sort(streams)
    for n, key in ipairs(streams) do streams[n] = redis.call("xinfo", "stream", key, "full") end
    return streams' 0
}

content() {
  local number
  for number in $(cli "$1" info keyspace | sed -n 's/^db\([0-9]*\):.*/\1/p'); do
    echo "database $number"
    keys_of "$1" "$number"
  done
  cli "$1" function list withcode
  special_content "$1"
}

more_checks() {
  check_quiet_dump
  check_inventory
  special_checks
  check_released_versions
  check_replicas_and_hooks
  check_objects_of_installation
  check_replacement
  check_one_database
  check_expired_keys
  check_incomplete_load
  check_refusals
  check_application_key_named_guardian
  check_restricted_commands
  check_memory
  check_dump_of_replica
}
