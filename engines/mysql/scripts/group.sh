#!/bin/bash
# The hooks that change the group: bootstrap, join, rejoin, switchover and leave.
. ./client.sh
. ./password.sh
. ./members.sh

. ./history.sh

. ./first-start.sh

. ./switchover.sh

# With either file, an administrator lets the group start without the pods that do not answer. mysql@1 knows only the second one.
force_files=(/guardian/start-group /tmp/start-group)

is_forced() {
  [ -e "${force_files[0]}" ] || [ -e "${force_files[1]}" ]
}

# A crash recovery can take long, so this waits for 10 minutes before it reports the client's error.
wait_for_server() {
  local error deadline=$((SECONDS + 600))
  until error=$(sql 'select 1' 2>&1); do
    case $error in *'Access denied'*)
      fail "The server refuses the password of root. MYSQL_ROOT_PASSWORD must match the one in the database, which only ALTER USER changes. $error";;
    esac
    ((SECONDS < deadline)) || fail "The server does not answer on port $port. Check its log. $error"
    sleep 1
  done
}

# A new primary is read-only until it has applied its backlog.
wait_until_writable() {
  local read_only
  while read_only=$(sql 'select @@super_read_only' "$1"); do
    [ "$read_only" != 0 ] || return 0
    sleep 1
  done
  fail "The primary at $1 no longer answers."
}

# Prints the state of a server, and its GTID set with the transactions that it has not applied yet. The state is
#   alone     if it is in no group,
#   primary   if it leads a group that can admit this member,
#   grouped   otherwise: in a secondary, while a member is unreachable, and while the group still lists this member's previous process.
describe() {
  sql "select case
      when not exists (select 1 from $members where member_id = @@server_uuid and member_state in ('ONLINE', 'RECOVERING')) then 'alone'
      when exists (select 1 from $members where member_state = 'UNREACHABLE' or member_id = '${uuid:-}') then 'grouped'
      when exists (select 1 from $members where member_id = @@server_uuid and member_role = 'PRIMARY') then 'primary'
      else 'grouped' end,
    replace(concat_ws(',', nullif(@@gtid_executed, ''), (select nullif(received_transaction_set, '') from performance_schema.replication_connection_status
      where channel_name = 'group_replication_applier')), '\n', '')" "$1"
}

# enter_group on|off starts group replication, with or without bootstrapping a group. A member without data clones another one.
# The flag is reset even after an error, because a later START GROUP_REPLICATION would otherwise found a second group.
enter_group() {
  local peer seeds='' status=0
  for peer in $GUARDIAN_PEERS; do seeds+=${seeds:+,}$peer:$port; done
  sql "set sql_mode = '';
    set global group_replication_local_address = concat(@@report_host, ':$port'), global group_replication_group_seeds = '$seeds',
      global group_replication_clone_threshold = if(@@gtid_executed = '', 1, 9223372036854775807),
      global group_replication_bootstrap_group = $1;
    start group_replication user = 'root', password = $(quoted "$MYSQL_PWD")" || status=$?
  sql 'set global group_replication_bootstrap_group = off' || true
  return "$status"
}

start_group() {
  local note=''
  if [ -z "$own_set" ]; then
    touch "$datadir/guardian-first-start"
  elif [ "$GUARDIAN_HOOK" != bootstrap ]; then
    note=$(note_start "$left_out" "$(group_transactions "$own_set")")
  fi
  if enter_group on; then return; fi
  if [ -n "$note" ] && [ "$(own_role)" = offline ]; then rm "$note"; fi
  fail "$GUARDIAN_POD could not start the group. The error log of its server says why."
}

# The server ends after the copy, and the hook runs again when it has restarted. read_only stays on meanwhile.
clone_from() {
  local theirs own
  theirs=$(sql "select substring_index(@@version, '.', 2)" "$1")
  own=$(sql "select substring_index(@@version, '.', 2)")
  [ "$theirs" = "$own" ] || fail "$GUARDIAN_POD has to clone $1, but it runs MySQL $own, and that member $theirs. Give both the same image."
  rm -f "$datadir/guardian-start-"*
  sql "set sql_mode = ''; set global clone_valid_donor_list = '$1:$port', global super_read_only = off;
    clone instance from 'root'@'$1':$port identified by $(quoted "$MYSQL_PWD") require ssl" || true
  sql 'set global super_read_only = on' || true
  fail "The clone of $1 has ended. If it is complete, the server restarts, and then joins the group."
}

# join_group PRIMARY SET joins, unless this member has transactions that the group does not have.
join_group() {
  local dropped
  dropped=$(dropped_transactions "$own_set" "$1")
  case $dropped in
    1*)
      echo "The group was forced to start without these transactions of $GUARDIAN_POD, so a clone replaces its data: ${dropped:2}"
      clone_from "$1";;
    0*)
      fail "The group has restarted without these transactions of $GUARDIAN_POD: ${dropped:2}. Save them with mysqlbinlog if you need them." \
        "Then delete the PVC and the pod, and the new pod clones another member.";;
  esac
  if lacks "$2" "$own_set"; then
    waits_for="the group of $1, which lacks transactions that this member has. If that lasts, save them with mysqlbinlog, and delete the PVC and the pod"
    return
  fi
  enter_group off || fail "$GUARDIAN_POD could not join the group of $1. The error log of its server says why. A group refuses a member of an older series."
}

# compare_with POD SET notes if this other pod has the better claim to start the group.
compare_with() {
  local own theirs own_records their_records
  own=$(group_transactions "$own_set") theirs=$(group_transactions "$2")
  own_records=$(start_records "$own_set") their_records=$(start_records "$2")
  if lacks "$own_records" "$their_records"; then
    waits_for="$1, which was in a group that restarted without this member"
  elif lacks "$their_records" "$own_records"; then
    : # The other pod has missed a restart, so its numbers may stand for transactions that the group has dropped.
  elif lacks "$own" "$theirs"; then
    waits_for="$1, which has other transactions"
  elif [ "$GUARDIAN_HOOK" != bootstrap ] && ! lacks "$theirs" "$own" && ((${1##*-} < GUARDIAN_ORDINAL)); then
    waits_for="$1, which has the same transactions"
  fi
}

# no_answer_from PEER ERROR notes that the group cannot start, unless an administrator has left this pod out.
# A pod that is ready or refuses the password may be in a group, and is never left out.
no_answer_from() {
  if [[ $2 == *'Access denied'* ]]; then
    waits_for="$1, which refuses the password of root"
  elif [[ " $GUARDIAN_READY_PEERS " == *" $1 "* ]]; then
    waits_for="$1, which is ready but cannot be reached: $2"
  elif is_forced; then
    left_out=1
  else
    waits_for="an answer of $1. To go on without that pod, and without what only it has, run touch ${force_files[0]} in all others"
  fi
}

# Joins the group if there is one, and starts it if this is the first member that lacks no transaction. Otherwise it sets waits_for.
join_or_start() {
  local peer answer state transactions
  answer=$(describe 127.0.0.1)
  read -r state own_set <<< "$answer"
  left_out=0
  if [ "$GUARDIAN_HOOK" != bootstrap ] && [ -z "$(group_transactions "$own_set")" ]; then waits_for="a member with data"; fi
  for peer in $GUARDIAN_PEERS; do
    if ! answer=$(describe "$peer" 2>&1); then
      no_answer_from "$peer" "$answer"
      continue
    fi
    # Warnings of the client come before the last line.
    read -r state transactions <<< "${answer##*$'\n'}"
    case $state in
      primary)
        waits_for=''
        join_group "$peer" "$transactions"
        return;;
      alone) compare_with "${peer%%.*}" "$transactions";;
      *) waits_for="the group of $peer, which cannot admit a member yet";;
    esac
  done
  [ -n "$waits_for" ] || start_group
}

# Ends when this member is ONLINE, which it becomes once it has caught up. While it only waits, it fails every 2 minutes, so that the history has the reason.
become_a_member() {
  local answer since errors=0
  wait_for_server
  answer=$(sql 'select @@server_uuid, lower(@@group_replication_group_name), @@datadir')
  read -r uuid group datadir <<< "$answer"
  datadir=${datadir%/} since=$SECONDS
  while true; do
    waits_for=''
    role=$(own_role)
    case $role in
      primary | secondary) break;;
      recovering) since=$SECONDS;;
      minority) waits_for="a majority of its group";;
      error)
        sql 'stop group_replication'
        ((++errors < 2)) || fail "Group replication in $GUARDIAN_POD is in the state ERROR again. The error log of its server says why.";;
      *)
        check_password_length "Change it with ALTER USER and in the Secret."
        join_or_start;;
    esac
    if [ -n "$waits_for" ] && ((SECONDS - since > 120)); then fail "$GUARDIAN_POD is not in a working group, and waits for $waits_for."; fi
    sleep 1
  done
  record_starts
  rm -f "${force_files[@]}"
}

bootstrap() {
  become_a_member
  # A member that has found a running group has the data of that group.
  [ "$role" = primary ] || return 0
  wait_until_writable 127.0.0.1
  complete_first_start
}

case $GUARDIAN_HOOK in
  bootstrap) bootstrap;;
  join | rejoin) become_a_member;;
  switchover) switch_over;;
  # The group expels a member that does not run, so a pod that acts for another one has nothing to do.
  leave) [ "$GUARDIAN_ABOUT" != "$GUARDIAN_POD" ] || sql 'stop group_replication';;
  *) fail "group.sh has nothing to do for $GUARDIAN_HOOK.";;
esac
