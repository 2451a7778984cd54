# For e2e/tests/cluster/engines.rs, which explains the row and the functions.
# The primary acknowledges what no replica has yet. So its volume must not be lost.
# row: "redis:7", OnceAdopted, without [AllDeletedAndVolumeLost(0), VolumesLost(&[0, 2])], copied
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
