#!/bin/bash
# The commands of `guardian drill`, which runs them only in its own copy of the database. zkCli.sh would need seconds for each
# write, so the clients speak ZooKeeper's protocol.
set -euo pipefail
. ./client.sh
NODE_EXISTS=-110

# These functions print escapes for `printf %b`.
int() { printf '\\x%02x' $(($1 >> 24 & 255)) $(($1 >> 16 & 255)) $(($1 >> 8 & 255)) $(($1 & 255)); }
text() { printf %s "$(int ${#1})$1"; }

# receive COUNT sets `bytes` to the next bytes of the connection.
receive() {
  read -ra bytes < <(dd bs=1 count="$1" <&3 2> /dev/null | od -An -v -tu1 -w"$1") && ((${#bytes[@]} == $1)) && return
  fail "ZooKeeper has closed the connection"
}

# open_session HOST asks for a session with a timeout of 10 s.
open_session() {
  exec 3<> "/dev/tcp/$1/$client_port"
  printf %b "$(int 45; int 0; int 0; int 0; int 10000; int 0; int 0; int 16; int 0; int 0; int 0; int 0)\\x00" >&3
  receive 41
}

# create PATH SIZE creates a znode with random data. It may exist already, because the answer to an earlier request was lost.
create() {
  local error
  {
    printf %b "$(int $((47 + ${#1} + $2)); int 1; int 1; text "$1"; int "$2")"
    if (($2 > 0)); then head -c "$2" /dev/urandom; fi
    printf %b "$(int 1; int 31; text world; text anyone; int 0)"
  } >&3
  receive 20
  error=$((bytes[19] - (bytes[16] > 127 ? 256 : 0)))
  if ((error == 0)); then receive $((4 + ${#1})); elif ((error != NODE_EXISTS)); then fail "ZooKeeper answers with the error $error"; fi
}

case $GUARDIAN_HOOK in
drill.write) open_session "$GUARDIAN_HOST"; create "/drill-$GUARDIAN_NUMBER" 0;;
drill.session)
  open_session "$GUARDIAN_HOST"
  while read -r number; do create "/drill-$number" 0; echo "$number"; done;;
drill.list) zkCli.sh ls / | grep -o 'drill-[0-9]\+' | cut -d- -f2;;
drill.members) zkCli.sh config | grep '^server.*:participant;';;
drill.fill)
  open_session 127.0.0.1
  time=$(date +%s)
  # A znode holds less than 1 MiB.
  for piece in $(seq "$GUARDIAN_MEGABYTES"); do create "/filler-$time-$piece" 1000000; done;;
esac
