# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
engine=etcd image=etcd policies=(etcd-basic etcd)

ask() { in_pod "$1" sh -c 'etcdctl --user "root:$ETCD_ROOT_PASSWORD" "$@"' sh --endpoints "127.0.0.1:${port_of[$1]}" "${@:2}"; }

install() {
  new_pod "$1" "ETCD_ROOT_PASSWORD=$2"
  local clients=http://127.0.0.1:${port_of[$1]} peers=http://127.0.0.1:$((port_of[$1] + 1))
  serve "$1" etcd --data-dir /data/etcd --listen-client-urls "$clients" --advertise-client-urls "$clients" --listen-peer-urls "$peers" \
    --initial-advertise-peer-urls "$peers" --initial-cluster "default=$peers" --bcrypt-cost 4
  eventually ask "$1" user add "root:$2"
  ask "$1" user grant-role root root >> "$1.log" 2>&1
  ask "$1" auth enable >> "$1.log" 2>&1
}

# The keys fill several pages, and the large values do not fit into one transaction.
fill() {
  local batch
  for batch in {1..10}; do
    { echo; printf 'put "order \\"%s\\xff" "größer\\n\\x00\\\\ : "\n' "$batch"-{1..100}; printf '\n\n'; } | ask "$1" txn
  done
  for batch in 1 2 3; do head -c 700000 /dev/urandom | ask "$1" put "large-$batch"; done
  printf '\nput -- "-dash" ""\nput "\\x00" "first"\n\n\n' | ask "$1" txn
} > /dev/null

content() { ask "$1" get '' --from-key | sha256sum; }

write_while_reading() {
  head -c 100000
  ask original put written-later 1 < /dev/null > /dev/null
  cat
}

more_checks() {
  lease=$(ask original lease grant 3600 | cut -d ' ' -f 2)
  ask original put lock held --lease "$lease" > /dev/null
  task original dump | write_while_reading | cmp - saved
  # A second member that never starts takes the quorum away.
  ask original member add absent --peer-urls http://127.0.0.1:6999 > /dev/null
  eventually declines original
}
