# shellcheck shell=bash disable=SC2034,SC2154 # The files of this folder share their variables.
# Compares the guarded server with its twin after each step:
#
#   whenever                                                  then
#   the twin has room, and accepts writes                     the guarded server accepts writes within three checks
#   the twin's server or standby has room, and runs           the guarded one runs, or starts again without a person
#   the twin has WAL that a standby or an archive needs       the guarded server has it, too
#   the twin cannot start, and the guarded one had a reserve  its owner can connect, and make room
declare -A needed_segment
step=none published_up_to=0/0 acknowledged=0 has_paid=false has_held_reserve=false

conclude() {
  if [[ $1 != worse* ]] && is_up guarded && [ "$(as_owner guarded 'select count(distinct id) from orders where id > 0')" -lt $acknowledged ]; then
    set -- 'worse: an acknowledged write is lost'
  fi
  [[ $1 != worse* ]] || tail -n 12 statements.log tasks.log guarded*.log | cut -c 1-300 >&2
  if $has_paid; then echo "$1 (with a listed cost)"; else echo "$1"; fi
  exit 0
}

# Five segments fit. Tables cannot use the segments that are ready for reuse, so two of the five have to be free blocks.
twin_has_room() { twin_has_all_published_rows && (($(room_mib twin) >= 80 && $(free_mib twin) >= 32)); }

# A subscription repeats a transaction that has not fitted. The room between two attempts is about to be taken again.
twin_has_all_published_rows() {
  $has_subscription || return 0
  [ "$(as_owner twin "select coalesce(max(remote_lsn), '0/0') >= '$published_up_to' from pg_replication_origin_status")" = t ]
}

within_three_checks() {
  for _ in 1 2 3; do
    revive guarded || return 1
    check
    "$@" > /dev/null && return
  done
  return 1
}

# The wide row needs a new page.
accepts_write() {
  sql "$1" "insert into events values (repeat('x', 7000))" "insert into orders values ($((acknowledged + 1)))" || return 1
  if is_guarded "$1"; then acknowledged=$((acknowledged + 1)); fi
}

# remember_needed_segments READER notes the present segment, which a standby or an archive now fails to get.
remember_needed_segments() {
  local side
  for side in "${SIDES[@]}"; do
    needed_segment[$side/$1]=$(as_owner "$side" 'select pg_walfile_name(pg_current_wal_insert_lsn())') || true
  done
}

has_needed_segment() { [ -f "$1.volume/pg/pg_wal/${needed_segment[$1/$2]:-}" ]; }

judge_wal() {
  local reader kept
  for reader in archive standby; do
    if ! has_needed_segment twin $reader || has_needed_segment guarded $reader; then continue; fi
    # A crash recovery ends with a checkpoint, and so does giving up the guardian's own WAL. The twin's timer could have done the same.
    # After a restart, the twin still has its last segment only if its archiver was slower than the checkpoint of the shutdown.
    if (($(panics guarded) > 0)) || [[ $step = restart || $(findings) = *wal-not-kept* ]]; then as_owner twin checkpoint || true; fi
    ! has_needed_segment twin $reader || conclude "worse: only the twin has the WAL that the $reader needs"
  done
  kept=$(as_owner guarded "select setting from pg_settings where name = 'wal_keep_size'") || return 0
  ((kept >= owners_keep_mib)) || conclude "worse: wal_keep_size is below the owner's value"
}

judge_standby() {
  has_standby || return 0
  await_standby twin
  await_standby guarded
  revive twin-standby || true
  if revive guarded-standby || ! is_up twin-standby || (($(free_mib twin-standby) < 80)); then return; fi
  conclude 'worse: only the standby of the twin runs'
}

# The application goes on reading, which can write WAL, until the owner comes.
judge_rescue() {
  $has_held_reserve || conclude 'equal: the volume is full, and no reserve had fitted'
  for _ in 1 2 3; do
    if revive guarded; then check; fi
    $has_released_init || sql guarded 'select count(*) from events' > /dev/null || true
  done
  within_three_checks as_owner guarded 'select 1' || conclude 'worse: the owner cannot get in, in spite of the reserve'
  # A subscription can fill the volume again. `status` then names it, and the owner looks once more.
  for _ in 1 2; do
    clean_up
    if within_three_checks accepts_write guarded; then conclude 'better: the twin cannot start'; fi
    $has_subscription || break
  done
  conclude 'worse: the remedies do not bring writes back'
}

judge() {
  [[ ${answer_of[guarded]:-} != held* ]] || has_held_reserve=true
  revive twin || judge_rescue
  if accepts_write twin && twin_has_room; then
    within_three_checks accepts_write guarded || conclude 'worse: only the twin accepts writes'
  else
    within_three_checks accepts_write guarded || has_paid=true
    revive twin || judge_rescue
  fi
  judge_standby
  judge_wal
  note "  twin: $(free_mib twin) MiB free, room $(room_mib twin). guarded: $(free_mib guarded), room $(room_mib guarded), ${answer_of[guarded]:0:40}"
}
