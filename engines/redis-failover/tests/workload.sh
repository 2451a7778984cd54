# How the cluster tests write to this database and read from it. engines/README.md explains the functions.
# By default, Redis acknowledges writes up to two seconds before they are in its log, and a primary that is killed loses them.
put() { printf 'config set appendfsync always\nsadd written %s\n' "$1" | timeout 5 redis-cli -e -h redis-primary | grep '^[01]$'; }
numbers() { redis-cli -e smembers written; }
# The primary, and who copies from it.
members() {
  primary=$(redis-cli -e -h redis-primary hget guardian primary)
  echo "$primary"
  for n in 0 1 2; do
    if timeout 2 redis-cli -h "redis-sts-$n.redis-service" info replication | xargs | grep -q "master_host:$primary\..* master_link_status:up"; then
      echo "redis-sts-$n"
    fi
  done
}
accepts_writes() { timeout 5 redis-cli role | grep -qx master; }
fill() { redis-cli -e -h redis-primary eval "for n = 1, 50 do redis.call('set', 'filler' .. n, string.rep('x', 1048576)) end" 0; }
# After an error, redis-cli prints an empty line, too. It would connect again by itself, as the client of a pool does.
connect() { redis-cli -h redis-primary | while read -r answer; do [ -z "$answer" ] || echo "$answer"; done; }
statement() { echo "eval \"redis.call('sadd', 'written', $1); return $1\" 0"; }
