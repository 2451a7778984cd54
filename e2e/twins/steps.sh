# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # The files of this folder share their variables.
# The steps of a history. A step that uses space aims to leave `leaves_mib` to the twin. If its `pace` is slow, checks run during it.

# rows MEBIBYTES prints a query with one page in each row.
rows() { echo "select repeat(md5(n::text), 248) from generate_series(1, $1 * 128) n"; }

# Gives statements to both sides. The guarded side may fail once, and then has to succeed if the twin has had room throughout.
on_both() {
  if ! sql twin "$@" > /dev/null; then
    sql guarded "$@" > /dev/null || true
    return 1
  fi
  sql guarded "$@" > /dev/null && return
  has_paid=true
  ((leaves_mib >= 80)) && twin_has_room || return 0
  within_three_checks sql guarded "$@" || conclude "worse: the twin has run a statement that the guarded server fails again"
}

# in_portions COUNT STATEMENT... repeats the statements, with checks between them if the pace is slow.
in_portions() {
  for _ in $(seq "$1"); do
    on_both "${@:2}" || return 0
    [ "$pace" = fast ] || check
  done
}

burst_of_wal() {
  in_portions $((($(room_mib twin) - leaves_mib) / 16)) 'insert into orders values (0)' 'select pg_switch_wal()'
}

# The rows take their space twice, because they are also in the log.
grow() { in_portions $((($(room_mib twin) - leaves_mib) / 16)) "insert into events $(rows 8)"; }

# The table is removed if the twin's import has failed, so that both sides keep the same data. It is chance whether the table or the WAL
# finds the volume full first. In the second case the server crashes, and leaves only the table's file, which `status` has to name.
import() {
  local size=$((($(room_mib twin) - leaves_mib) / 2)) table=import_$random panics_before
  panics_before=$(panics guarded)
  on_both "begin; create table $table (like events including all); insert into $table $(rows "$size"); commit" && return
  as_owner guarded "drop table if exists $table" || true
  (($(panics guarded) > panics_before)) && revive guarded || return 0
  has_paid=true
  eventually has_settled_after_recovery
  findings > findings.log
  remove_named_files
}

# The search for such files begins a second after the recovery.
has_settled_after_recovery() {
  [ "$(as_owner guarded "select now() > backend_start + '1 s' from pg_stat_activity where backend_type = 'walwriter'")" != f ]
}

remove_named_files() {
  local command
  while read -r command; do
    note "  the owner runs: $command"
    in_pod guarded sh -c "$command"
  done < <(grep -oP -- '-- \Ksh -c [^`]*' findings.log)
}

# A cursor holds the temporary file while the check runs.
sort_on_disk() {
  local report
  report="begin; declare report scroll cursor for with r as materialized ($(rows $(($(free_mib twin) - leaves_mib)))) table r; move all report"
  if [ "$pace" = fast ]; then on_both "$report" || true; return; fi
  sql twin "$report" || true
  sql guarded "$report" '\! echo held; until [ -e /tmp/checked ]; do sleep 0.05; done; rm /tmp/checked' | {
    if read -r _; then check && in_pod guarded touch /tmp/checked; fi
  } || true
}

# With checksums, the first read of a page after a checkpoint writes it to the log.
read_and_vacuum() {
  timed_checkpoint
  on_both 'select count(*) from events' 'vacuum events' || true
}

publish() {
  $has_subscription || { grow; return; }
  local side
  local size=$((($(room_mib twin) - leaves_mib) / 2)) position
  position=$(sql publisher "begin; insert into published $(rows "$size"); select pg_current_wal_insert_lsn(); commit")
  ((size <= 0)) || published_up_to=$position
  for side in "${SIDES[@]}"; do eventually subscriber_rests "$side" "$(sql publisher 'select pg_current_wal_lsn()')"; done
}

subscriber_rests() {
  [ "$(as_owner "$1" "select coalesce(latest_end_lsn >= '$2', pid is null) from pg_stat_subscription")" != f ] || (($(free_mib "$1") < 16))
}

# Gives the owner's statements to both sides, which may refuse them.
administer() {
  local side
  for side in "${SIDES[@]}"; do as_owner "$side" "$@" > /dev/null || true; done
}

timed_checkpoint() {
  local side
  administer checkpoint
  for side in "${SIDES[@]}"; do
    await_standby "$side"
    ! has_standby || as_owner "$side-standby" checkpoint || true
  done
}

forget_slot() { administer "select pg_create_physical_replication_slot('forgotten', true)"; }

break_archive() {
  local side
  for side in "${SIDES[@]}"; do in_pod "$side" touch /tmp/archive-is-down; done
  [ -n "${needed_segment[twin/archive]:-}" ] || remember_needed_segments archive
}

# The standby goes away, or comes back.
move_standby() {
  [ "$standby" != none ] || return 0
  local side
  if $standby_is_away; then
    standby_is_away=false needed_segment[twin/standby]=''
    for side in "${SIDES[@]}"; do replace_pod "$side-standby" fast || true; done
  else
    standby_is_away=true
    for side in "${SIDES[@]}"; do stop_container "$side-standby" fast; done
    remember_needed_segments standby
  fi
}

restart() {
  local side
  for side in "${SIDES[@]}"; do
    replace_pod "$side" fast || true
    ! has_standby || replace_pod "$side-standby" fast || true
  done
}

has_archived() { ! is_up "$1" || ! compgen -G "$1.volume/pg/pg_wal/archive_status/*.ready"; }

# A signal ends the pause of an archiver that has failed.
mend_archive() {
  local side
  needed_segment[twin/archive]=''
  for side in "${SIDES[@]}"; do
    in_pod "$side" rm -f /tmp/archive-is-down
    as_owner "$side" 'select pg_reload_conf()' > /dev/null || true
    pkill -USR1 -f '^postgres: archiver' || true
    eventually has_archived "$side"
  done
}

# The owner does what `status` says, and removes the same things from the twin.
clean_up() {
  local statement
  mend_archive
  findings > findings.log
  while read -r statement; do
    note "  the owner runs: $statement"
    administer "$statement"
    case $statement in *wal_keep_size*) owners_keep_mib=0 ;; esac
  done < <(grep -oP '`\K(select pg_drop_replication_slot|alter system set|alter subscription)[^`]*' findings.log)
  remove_named_files
  administer "select pg_drop_replication_slot('forgotten')"
  administer "select format('truncate %I', tablename) from pg_tables where schemaname = 'public' and tablename <> 'orders' \\gexec"$'\n'
  timed_checkpoint
}
