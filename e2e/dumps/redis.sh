# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
engine=redis image=redis policies=(redis-basic redis redis-failover redis-sentinel)

cli() { in_pod "$1" sh -c 'REDISCLI_AUTH=$REDIS_PASSWORD redis-cli -e "$@"' sh -p "${port_of[$1]}" "${@:2}"; }

# Like the full policies, it names the primary in the data.
install() {
  new_pod "$1" "REDIS_PASSWORD=$2"
  serve "$1" redis-server --port "${port_of[$1]}" --dir /data --requirepass "$2" --masterauth "$2" --repl-diskless-sync-delay 0
  eventually cli "$1" hset guardian primary "$1" epoch 1
}

fill() {
  cli "$1" > /dev/null <<'COMMANDS'
eval "for n = 1, 50000 do redis.call('set', 'order:' .. n, redis.sha1hex(n)) end" 0
set "odd\x00\r\n" "\xff\x00" exat 4000000000
zadd scores 1.5 ann
xadd events 1-1 kind sale
xgroup create events readers 0
function load "#!lua name=shop\nredis.register_function('answer', function() return 42 end)"
select 3
rpush queue a b
COMMANDS
}

content() {
  cli "$1" --no-raw <<'COMMANDS'
dbsize
get order:49999
get "odd\x00\r\n"
expiretime "odd\x00\r\n"
zscore scores ann
xrange events - +
xpending events readers
fcall answer 0
select 3
lrange queue 0 -1
COMMANDS
}

more_checks() {
  [ "$(cli restored hget guardian primary)" = restored ] || die "the dump has replaced the name of the primary"
  [ "$(in_pod restored ls /data)" = dump.rdb ] || die "the load has left files behind, or has not saved the data"

  install replica old-secret
  cli replica replicaof 127.0.0.1 "${port_of[original]}" > /dev/null
  eventually task replica dump
  fails_with 'is a replica' task replica load < saved
  stop_pod original
  eventually declines replica

  install small new-secret
  fails_with 'damaged' task small load < <(LC_ALL=C sed 's/order:49999/order:4999x/' saved)
  cli small config set maxmemory 3mb maxmemory-policy allkeys-lru > /dev/null
  fails_with 'maxmemory' task small load < saved
}
