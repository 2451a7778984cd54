# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# Like etcd's own image, the root has no /bin/sh. The scripts run in a BusyBox at the end of the PATH, as with `inject.shell`.
engine=etcd-basic image=etcd-basic policies=(etcd-basic etcd)

# The test data of Kubernetes' API has one object of each kind, encoded as the API server stores it in etcd.
kubernetes_api() { (cd / && go mod download -json k8s.io/api@v0.36.3) | jq -er .Dir; }
# The test itself has no network.
if [ -z "${DUMP_TEST_DIRECTORY:-}" ]; then "$here/../cluster/install.sh" busybox-static jq >&2 && kubernetes_api > /dev/null; fi

# The stand-ins for pods need /bin/env.
add_busybox() {
  mkdir -p image/{bin,proc,dev,tmp,shell}
  cp "$(command -v busybox)" image/shell/busybox
  chroot image /shell/busybox --install -s /shell
  ln -s /shell/busybox image/bin/env
}

# etcd_task POD TASK takes its options from the variables `replace` and `database`.
etcd_task() {
  local text status=0
  text=$(script_for "$2")
  in_pod "$1" "GUARDIAN_HOOK=tasks.$2" "GUARDIAN_REPLACE=${replace:-}" "GUARDIAN_DATABASE=${database:-}" sh -c "$text" 2> task.stderr || status=$?
  cat task.stderr >> tasks.log
  [ $status = 0 ] || cat task.stderr >&2
  return $status
}

task() { etcd_task "$@"; }

ask() { in_pod "$1" sh -c 'etcdctl ${ETCD_ROOT_PASSWORD:+--user "root:$ETCD_ROOT_PASSWORD"} "$@"' sh --endpoints "127.0.0.1:${port_of[$1]}" "${@:2}"; }

peer_url() { echo "http://127.0.0.1:$((port_of[$1] + 1))"; }

# start POD [FLAG...]
start() {
  local clients=http://127.0.0.1:${port_of[$1]}
  serve "$1" etcd --name "$1" --data-dir /data/etcd --listen-client-urls "$clients" --advertise-client-urls "$clients" --bcrypt-cost 4 \
    --listen-peer-urls "$(peer_url "$1")" --initial-advertise-peer-urls "$(peer_url "$1")" --initial-cluster "$1=$(peer_url "$1")" "${@:2}"
}

new_etcd_pod() {
  [ -d image/shell ] || add_busybox
  new_pod "$1" PATH=/usr/local/bin:/shell "ETCD_ROOT_PASSWORD=$2"
}

# install POD PASSWORD [FLAG...]
install() {
  new_etcd_pod "$1" "$2"
  start "$1" "${@:3}"
  eventually ask "$1" user add "root:$2"
  ask "$1" user grant-role root root >> "$1.log" 2>&1
  ask "$1" auth enable >> "$1.log" 2>&1
}

put_kubernetes_objects() {
  local file files=("$(kubernetes_api)"/testdata/HEAD/*.pb) first
  ((${#files[@]} > 100)) || die "k8s.io/api has no test data"
  for ((first = 0; first < ${#files[@]}; first += 50)); do
    {
      echo
      for file in "${files[@]:first:50}"; do printf 'put "/registry/%s" "%s"\n' "${file##*/}" "$(od -An -v -tx1 "$file" | tr -d '\n' | sed 's/ /\\x/g')"; done
      printf '\n\n'
    } | ask "$1" txn
  done
}

# The keys fill several pages, and the large values do not fit into one transaction. One of them nearly reaches the limit of a request.
fill() {
  local batch
  for batch in {1..5}; do
    { echo; printf 'put "order \\"%s\\xff" "größer\\n\\x00\\\\ : "\n' "$batch"-{1..100}; printf '\n\n'; } | ask "$1" txn
  done
  for batch in 700000 700001 1572000; do head -c "$batch" /dev/urandom | ask "$1" put "large-$batch"; done
  { echo; printf 'put -- %s\n' '"-dash" ""' '"\x00" "first"' '" " " "' '"a\" " "\" \""' '"(a) = \t\\" "\\"' '"\xff\xff" "last"'; printf '\n\n'; } | ask "$1" txn
  put_kubernetes_objects "$1"
} > /dev/null

content() { ask "$1" get '' --from-key | sha256sum; }

has_warned() { grep -qE "^Warning: .*$1" task.stderr || die "there is no warning '$1' in: $(cat task.stderr)"; }

# pausing BYTES COMMAND... passes its input on, and runs the command after that many bytes.
pausing() {
  dd bs="$1" count=1 iflag=fullblock status=none
  "${@:2}" < /dev/null > /dev/null
  cat
}

has_load_mark() { [ -n "$(ask "$1" get stateful-guardian/load-is-incomplete)" ]; }

write_after_check() { eventually has_load_mark "$1" && ask "$@"; }

compact() { ask "$1" compact "$(ask "$1" put compacted 1 -w json | jq .header.revision)"; }

put_leased_key() { ask "$1" put lock held --lease "$(ask "$1" lease grant 100000 | cut -d ' ' -f 2)" > /dev/null; }

check_inventory() {
  [ ! -e image/bin/sh ] || die "the root has a shell"
  task original dump | cmp - saved
  [ ! -s task.stderr ] || die "a good dump has printed: $(cat task.stderr)"
  task original inventory > listed
  grep -qP "^database\t\t\d+\t${summary% keys}$" listed
  task restored inventory | diff - listed
}

# The released script writes the same bytes, so each version loads the dumps of the other.
check_released_version() {
  ln -s /shell/busybox image/bin/sh
  released original dump | cmp - saved
  rm image/bin/sh
}

# With more than 10,000 keys, the dump reads bounded ranges. The released script always reads to the last key.
check_many_keys() {
  install many new-secret --max-txn-ops 30000
  {
    echo
    printf 'put "%s" "1"\n' /a/{1..11000} /a/1{'\x7f','\x7f1','\xff','ö','\"','\x5c','~',' '} '/a\x7f' '\x7f' '\xff'{1..10300} /{b,c}
    printf '\n\n'
  } | ask many txn > /dev/null
  task many dump > many-keys
  [ "$(grep -c '^put' many-keys)" = 21312 ] || die "the dump has $(grep -c '^put' many-keys) keys"
  ln -s /shell/busybox image/bin/sh
  released many dump | cmp - many-keys
  rm image/bin/sh
  stop_pod many
}

check_replacing() {
  { echo; printf 'put "extra-%s" "1"\n' {1..120}; printf 'put " " "changed"\n\n\n'; } | ask restored txn > /dev/null
  put_leased_key restored
  database=shop replace=true fails_with 'no databases.*Nothing was changed' etcd_task restored load < saved
  replace=true fails_with truncated etcd_task restored load < <(head -n 300 saved)
  [ -n "$(ask restored get extra-1)" ] || die "a truncated dump has deleted keys"
  fails_with 'is incomplete' task restored dump
  replace=true etcd_task restored dump > half-loaded
  grep -q extra-120 half-loaded
  replace=true etcd_task restored load < saved
  [ "$(ask restored del lock)" = 1 ] || die "load has deleted a key that no dump has"
  content restored | diff - expected
}

check_early_application() {
  install early new-secret
  fails_with 'application has written' task early load < <(pausing 100 write_after_check early put large-700001 mine < saved)
  [ "$(ask early get large-700001 --print-value-only)" = mine ] || die "load has overwritten a key"

  # The other members know of the failed load, too.
  new_etcd_pod joined new-secret
  ask early member add joined --peer-urls "$(peer_url joined)" > /dev/null
  start joined --initial-cluster "early=$(peer_url early),joined=$(peer_url joined)" --initial-cluster-state existing
  eventually has_load_mark joined
  fails_with 'is incomplete' task joined dump
  stop_pod early
  eventually declines joined
  stop_pod joined
}

check_limits_of_the_server() {
  install strict new-secret --max-txn-ops 20
  task strict load < saved
  content strict | diff - expected
  stop_pod strict
  install small new-secret --max-request-bytes 100000
  fails_with 'not loaded completely.*(too large|larger than)' task small load < saved
  stop_pod small
}

check_omissions() {
  put_leased_key original
  ask original user add app:app-password > /dev/null
  ask original role add orders > /dev/null
  ask original role grant-permission orders --prefix readwrite order > /dev/null
  ask original user grant-role app orders > /dev/null
  task original dump | pausing 100000 ask original put written-later 1 | cmp - saved
  has_warned 'users.*: app\.$'
  has_warned 'roles.*: orders\.$'
  has_warned 'lease: 1 in all, such as "lock"'
}

dump_while_compacting() { task original dump | pausing 100000 compact original; }

check_unreadable_keys() {
  fails_with 'has compacted revision' dump_while_compacting
  echo ETCDCTL_USER=app:app-password >> original.env
  fails_with 'permission denied' task original dump
  replace=true fails_with 'It is unknown.*permission denied' etcd_task original load < saved
}

more_checks() {
  check_inventory
  check_released_version
  check_many_keys
  check_replacing
  check_early_application
  check_limits_of_the_server
  check_omissions
  check_unreadable_keys
}
