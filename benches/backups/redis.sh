# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # This file shares variables with run.sh.
# Redis beside `redis-cli --rdb`. Redis itself loads that file only when it starts, so a further server is started on it.
loads_beside=yes

client() { in_pod env REDISCLI_AUTH=change-me redis-cli "$@"; }

# Each call of the script writes 10,000 keys of 1 kB.
fill_rows() {
  local script='local words = {}
    for n = 1, 20000 do words[n] = redis.sha1hex(ARGV[1] .. ":" .. n):sub(1, 32) end
    for n = 1, 10000 do
      local parts = {}
      for part = 1, 18 do parts[part] = words[math.random(20000)] end
      redis.call("set", ARGV[1] .. ":" .. n, table.concat(parts, " and some other words "))
    end'
  client config set auto-aof-rewrite-percentage 0 save '' > /dev/null < /dev/null
  seq $((megabytes / 10)) | sed "s/^/eval '${script//$'\n'/ }' 0 /" | client -e > /dev/null
}

own_dump() { client --rdb - > "$work/dump" < /dev/null; }

own_load() {
  in_pod sh -ec 'cat > /data/own.rdb
    redis-server --port 6380 --dir /data --dbfilename own.rdb --save "" --daemonize yes --pidfile /tmp/own.pid > /dev/null
    until [ "$(redis-cli -p 6380 ping 2> /dev/null)" = PONG ]; do sleep 0.1; done' < "$work/dump"
}
