# shellcheck shell=dash
# The body of a stub for redis-cli, which simulates a few servers.
#
# Each server is a folder in /tmp/servers with one file for each fact, and a pod without a folder does not answer. `keys` stands
# for the data set, and `primary` and `epoch` are the fields of the hash `guardian` in it. `master` is the host that the server
# replicates, `received` its total_net_repl_input_bytes, and `offset` its replication offset. As in Redis, REPLICAOF replaces the
# data set as soon as the new master can be reached, except in a server with the file `slow`, whose transfer never ends.
# `heartbeat` has the time, the replication id and the offset that the write check has left in the hash.
# With NEEDS_REPLICA, a master without replicas refuses writes, except while min-replicas-to-write is set to 0.
# With the file `saves-in-background`, one SAVE is refused. With `cannot-save`, each one fails.
# With the file `overloaded`, PING gets no answer.
# A FAILOVER does not end while the file /tmp/servers/unacknowledged exists.
servers=/tmp/servers pod=$GUARDIAN_POD
if [ "${1:-}" = -e ]; then shift; fi
if [ "${1:-}" = -h ]; then
  case $2 in 127.0.0.1) ;; 10.0.0.*) pod=$GUARDIAN_SET-${2##*.};; *) pod=${2%%.*};; esac
  shift 2
fi
if [ $# = 0 ]; then
  # shellcheck disable=SC2086 # Each line is a command.
  while read -r line; do redis-cli -h "$pod" $line; done
  exit
fi
cd "$servers/$pod" 2> /dev/null || { echo "Could not connect to Redis at $pod: ${SILENCE:-Connection refused}" >&2; exit 1; }

# load FACT... reads files into variables of the same names.
load() {
  for fact; do
    if [ -e "$fact" ]; then read -r "${fact?}" < "$fact"; else eval "$fact="; fi
  done
}
heartbeat=''
load primary epoch master received offset heartbeat

replicate() {
  echo "$1" > master
  source=$servers/${1%%.*}
  [ -d "$source" ] || return 0
  echo 100 > received
  [ ! -e slow ] || return 0
  rm -f keys primary epoch
  for fact in keys primary epoch; do
    if [ -e "$source/$fact" ]; then cp "$source/$fact" .; fi
  done
}

info() {
  printf 'total_net_repl_input_bytes:%s\r\n' "${received:-0}"
  if [ -n "$master" ]; then
    if [ -e slow ] || [ ! -d "$servers/${master%%.*}" ]; then link=down; else link=up; fi
    printf 'role:slave\r\nmaster_host:%s\r\nmaster_link_status:%s\r\nslave_repl_offset:%s\r\n' "$master" $link "${offset:-0}"
    printf 'master_last_io_seconds_ago:%s\r\n' "${SILENT_FOR:-1}"
    if [ -e slow ]; then printf 'master_sync_in_progress:1\r\nmaster_link_down_since_seconds:-1\r\n'; fi
  else
    replicas=0 lines=
    for other in "$servers"/*; do
      [ -e "$other/master" ] || continue
      read -r host < "$other/master" || continue
      [ "${host%%.*}" = "$pod" ] || continue
      address=10.0.0.${other##*-}
      [ -z "${ANNOUNCES_NAMES:-}" ] || address=${other##*/}.$GUARDIAN_SERVICE
      lines="${lines}slave$replicas:ip=$address,port=6379,state=online,offset=0,lag=0\r\n" replicas=$((replicas + 1))
    done
    printf 'role:master\r\nconnected_slaves:%s\r\n%b' $replicas "$lines"
  fi
  if [ -e "$servers/unacknowledged" ]; then failover=waiting-for-sync; else failover=no-failover; fi
  printf 'master_failover_state:%s\r\nmaster_replid:history\r\nmaster_repl_offset:%s\r\n' $failover "${offset:-0}"
  if [ -e keys ]; then printf 'db0:keys=1\r\n'; fi
}

case $* in
  config*) if [ -n "${FORBIDS_CONFIG:-}" ]; then echo 'NOPERM this user has no permissions' >&2; exit 1; fi;;
  hset* | hincrby*)
    if [ -n "$master" ]; then echo 'READONLY You cannot write against a read only replica.' >&2; exit 1; fi
    if [ -n "${NEEDS_REPLICA:-}" ] && [ ! -e writes-alone ] && info | grep -q '^connected_slaves:0'; then
      echo 'NOREPLICAS Not enough good replicas to write.' >&2
      exit 1
    fi;;
esac
case $* in
  --pipe) if grep -q '^replconf getack'; then rm -f "$servers/unacknowledged"; fi;;
  ping) [ -e overloaded ] || echo PONG;;
  save)
    if [ -e saves-in-background ]; then rm saves-in-background; echo 'ERR Background save already in progress' >&2; exit 1; fi
    if [ -e cannot-save ]; then echo ERR >&2; exit 1; fi
    touch saved;;
  role) if [ -n "$master" ]; then printf '%s\n' slave "$master" 6379 "${LINK_STATE:-connect}"; else echo master; fi;;
  info | 'info replication') info;;
  'info commandstats') if [ -e flushed ]; then echo cmdstat_flushall:calls=1; fi;;
  'client info') echo "id=3 addr=10.0.0.9:40000 laddr=10.0.0.${pod##*-}:6379 fd=8";;
  'config get repl-timeout') echo "$3"; cat repl-timeout;;
  'config set repl-timeout '*) echo "$4" > repl-timeout;;
  'config set min-replicas-to-write 0') touch writes-alone;;
  'config set min-replicas-to-write '*) rm -f writes-alone;;
  'client kill type normal' | 'config set '*) ;;
  'hget guardian beat') echo "${heartbeat%% *}";;
  'hmget guardian beat replid offset') echo "$heartbeat";;
  'hset guardian beat '*) [ -z "${REFUSAL:-}" ] || { echo "$REFUSAL" >&2; exit 1; }; echo "$4 $6 $8" > heartbeat;;
  'config get min-replicas-to-write') printf '%s\n' "$3" "${MIN_REPLICAS:-1}";;
  'config get min-replicas-max-lag') printf '%s\n' "$3" 3;;
  'config get repl-ping-replica-period') printf '%s\n' "$3" 10;;
  'client list type master') echo 'id=7 addr=10.0.0.0:6379 laddr=10.0.0.1:40000 fd=9';;
  'exists guardian') if [ -n "$primary" ]; then echo 1; else echo 0; fi;;
  'hget guardian primary') echo "$primary";;
  'hget guardian epoch') echo "${epoch-}";;
  'hmget guardian primary epoch') printf '%s\n' "$primary" "$epoch";;
  'hset guardian primary '*) echo "$4" > primary; if [ $# = 6 ]; then echo "$6" > epoch; fi;;
  'hincrby guardian epoch 1') echo $((${epoch:-0} + 1)) > epoch;;
  'replicaof no one') rm -f master;;
  'replicaof '*) replicate "$2"; echo OK;;
  'failover to '*)
    case $3 in 10.*) successor=$GUARDIAN_SET-${3##*.};; *) successor=${3%%.*};; esac
    if [ -z "${GIVES_UP:-}" ]; then rm "$servers/$successor/master"; echo "$3" > master; fi;;
  *) unexpected;;
esac
