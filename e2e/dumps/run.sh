#!/bin/bash
# run.sh [DATABASE...]: tests the tasks dump, load, verify and inventory, and other hooks, with real servers. Needs root, but no cluster.
#
# Each database has a file in this directory, which sets `engine`, `image` and `policies`, and has these functions:
#
#   install POD PASSWORD   starts an empty server in a new pod, with this password in its Secret
#   fill POD               writes data of many kinds
#   content POD            prints that data
#   more_checks            tests what is special, with the pods `original` and `restored`
#   hook_checks            optional: tests the other scripts of the policies. ONLY=hooks runs only these, and ONLY=dumps the rest
#   profile_checks         optional: replaces all other tests. See profiles/checks.sh
#
# In place of `engine` and `image`, it can set the array `root_builder` to a command that prints the directory of a root file system.
# shellcheck disable=SC2154 # The file of the database sets the variables.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)

# unpack_image DATABASE DIRECTORY
unpack_image() (
  # shellcheck source=/dev/null
  . "$here/$1.sh"
  mkdir -p "$2"
  if [ -n "${root_builder+set}" ]; then
    built=$("${root_builder[@]}")
    cp -a "$built/." "$2"
  else
    built=$("$here/image.sh" "$engine")
    tar -xOf "$built/$image.tar" layer.tar | tar -x -C "$2"
  fi
)

# Each test gets a network without a way out, and processes and mounts that end with it.
if [ -z "${DUMP_TEST_DIRECTORY:-}" ]; then
  [ $# -gt 0 ] || set -- postgres{,-13,-18,-extensions} mariadb mysql mongodb redis redis-6 redis-8 valkey etcd {postgres,mariadb,redis}-profiles
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  export UNPACKED_POLICIES=$work/policies
  (cd "$here" && cargo run --quiet --locked --package guardian-generator -- unpack "$UNPACKED_POLICIES")
  for database; do
    unpack_image "$database" "$work/$database/image"
    DUMP_TEST_DIRECTORY=$work/$database timeout -s KILL 900 unshare --net --pid --fork --kill-child --mount-proc "$here/run.sh" "$database"
    rm -rf "${work:?}/$database"
  done
  exit
fi

. "$here/pods.sh"
. "$here/monitors.sh"
. "$here/scarcity.sh"
# shellcheck source=/dev/null
. "$here/$1.sh"
cd "$DUMP_TEST_DIRECTORY"
ip link set lo up
ip address add "$POD_ADDRESS" dev lo

if [ "${ONLY:-}" = programs ]; then
  . "$here/faulty-programs.sh"
  check_faulty_programs
  exit
fi

check_secrecy() { if grep -E '(old|new)-secret' tasks.log; then die "a task has printed a password"; fi; }

if declare -F profile_checks > /dev/null; then
  profile_checks
  check_secrecy
  echo "ok: $1, in $SECONDS s"
  exit
fi

if [ "${ONLY:-}" != dumps ] && declare -F hook_checks > /dev/null; then
  touch tasks.log
  hook_checks
  check_secrecy
  rm -rf ./*.volume
  echo "ok: the hooks work with $1, in $SECONDS s"
fi
[ "${ONLY:-}" != hooks ] || exit 0

# A released version may still have the comments of included files, which newer ones leave out.
without_comments() { grep -vE '^ *(# |#$|$)'; }

for file in "$UNPACKED_POLICIES/${policies[0]}"/backup*.sh; do
  for policy in "${policies[@]}"; do
    script_of "$policy" "${file##*/}" | without_comments | cmp - <(without_comments < "$file") ||
      die "$policy has another ${file##*/} than ${policies[0]}"
  done
done

# digests POD prints what a migration compares.
digests() { hook "$1" "${policies[0]}" compare.sh inventory GUARDIAN_DIGESTS=true | grep -a '^digest' | LC_ALL=C sort; }

install original old-secret
fails_with 'is empty' task original verify
fill original
content original > expected
task original dump > saved
fails_with 'already has data' task original load < saved
content original | cmp - expected

size=$(wc -c < saved)
# The second length lacks little more than the end mark.
for length in $((size / 2)) $((size - 45)); do
  install "cut-$length" new-secret
  fails_with 'truncated|not loaded completely' task "cut-$length" load < <(head -c "$length" saved)
  fails_with 'is incomplete|is empty' task "cut-$length" verify
  stop_pod "cut-$length"
done

install restored new-secret
fails_with 'Nothing was changed' task restored load < /dev/null
fails_with 'Nothing was changed' task restored load <<< 'something else'
task restored load < <(cat saved)
content restored | diff - expected
if [ -e "$UNPACKED_POLICIES/${policies[0]}/compare.sh" ]; then
  digests original > expected-digests
  grep -q '^digest.table ' expected-digests || die 'the inventory has no digest of a table'
  digests restored | diff expected-digests -
fi
summary=$(task restored verify)
more_checks
check_secrecy
echo "ok: $1 restores $summary from $size bytes, in $SECONDS s"
