#!/bin/sh
# Holds or releases the reserve that brake.sh describes. It prints nothing while the state is unknown.
set -eu
. ./client.sh

. ./brake.sh

. ../../postgres/scripts/mounts.sh

finish() { printf '%s\n' "$1"; exit 0; }

# Sets `server_pid`.
is_ready() {
  { read -r server_pid && for _ in 2 3 4 5 6 7 8; do read -r server_status; done; } 2> /dev/null < "$folder/postmaster.pid" &&
    [ "$server_status" = ready ] && grep -qsE '^post(gres|master)$' "/proc/$server_pid/comm"
}

# A signal needs no free connection, and no superuser. A server that recovers takes it too.
reload() {
  is_ready || grep -qsE '^post(gres|master)$' "/proc/${server_pid:-0}/comm" || return 0
  kill -HUP "$server_pid" 2> /dev/null || sql 'select pg_reload_conf()' > /dev/null
}

why_no_reserve() {
  find_mount "$(readlink -f "$folder/pg_wal")"
  case $mount_source in */pvc-* | ?*/*/* | '') finish 'its volume is a directory on a shared disk';; esac
  [ "$(stat -c %d "$folder/pg_wal/")" != "$(stat -c %d /etc/hosts)" ] || finish 'its volume is on the disk of its node'
  case $(stat -f -c %T "$folder/pg_wal/") in ext* | xfs | tmpfs) ;; *) finish 'its file system may compress, or share its space';; esac
  if grep -qsE '^(patroni|repmgrd)' /proc/[0-9]*/comm || [ -e "$folder/patroni.dynamic.json" ] || [ -n "${REPMGR_NODE_NAME:-}" ]; then
    finish 'Patroni or repmgr manages the server'
  fi
}

# allocate NAME brings one half to its size, as far as that leaves room for the next segment.
allocate() {
  measure_volume "$reserve"
  wanted_mib=$(($(size_of "$1") + free_mib - segment_mib * 3 / 2))
  wanted_mib=$((wanted_mib < half_mib ? wanted_mib : half_mib))
  [ "$(size_of "$1")" -lt $wanted_mib ] || return 0
  fallocate -l $((wanted_mib << 20)) "$reserve/$1" 2> /dev/null ||
    dd if=/dev/zero bs=1048576 count=$((wanted_mib - $(size_of "$1"))) 2> /dev/null >> "$reserve/$1"
  give_to_server
}

# This script may run as root.
give_to_server() { chown -R "$(stat -c %u:%g "$auto_conf")" "$reserve" 2> /dev/null || true; }

# A copy and pg_rewind lack the folder. Such a standby gets what fits, because it may become the primary of a full volume.
create_folder() {
  obstacle=$(why_no_reserve)
  if [ -n "$obstacle" ]; then return 1; fi
  obstacle='the hook init of this pod could not release one. It needs PGDATA, and a restart with this version of the policy'
  [ -n "$prepared" ] && [ "$(readlink -f "$prepared")" = "$(readlink -f "$folder")" ] || return 1
  obstacle="that needs $((half_mib * 4)) MiB of free space"
  [ $room_mib -ge $((half_mib * 4)) ] || { [ -e "$folder/standby.signal" ] && [ "$volume_mib" -ge $((half_mib * 8)) ]; } || return 1
  mkdir "$reserve" && give_to_server
}

size_of() { if [ -e "$reserve/$1" ]; then echo $(($(stat -c %s "$reserve/$1") >> 20)); else echo 0; fi; }

end_brake() {
  [ -e "$reserve/brake" ] || has_brake_setting || return 0
  # Without free space, the sed of BusyBox would leave an empty file.
  measure_volume "$folder"
  [ "$free_mib" -gt 0 ] || fail "the volume has no space left to change $auto_conf"
  sed -i "/^$BRAKE\$/d" "$auto_conf"
  reload
  rm -f "$reserve/brake" "$reserve/archived"
}

# A transaction that is open ignores the setting, and so does a client that overrides it. Later on, the owner may write in the pod.
keep_brake() {
  if has_brake_setting; then spared="client_addr is null or application_name = 'make-room'"; else spared=false; fi
  if is_full && [ ! -e "$reserve/first" ] && ! { is_ready && pg_isready -q -t 5; }; then rm -f "$reserve/second"; fi
  set_brake
  if [ "$spared" = false ]; then reload; fi
  if sql "select pg_terminate_backend(pid) from pg_stat_activity where backend_xid is not null and backend_type = 'client backend'
    and not ($spared)" > /dev/null 2>&1; then
    allocate second
  fi
  finish "released: PostgreSQL is read-only, and accepts writes again by itself once $((half_mib * 3)) MiB are free. \
To remove whole tables instead, open a session that may write: \
\`kubectl -n $GUARDIAN_NAMESPACE exec -it $GUARDIAN_POD -- env PGOPTIONS=-cdefault_transaction_read_only=off PGAPPNAME=make-room psql -U $PGUSER postgres\`. \
Avoid DELETE, whose WAL can stop the server. Without the guardian, this ends the read-only mode: \
\`alter system reset default_transaction_read_only; select pg_reload_conf();\`"
}

# The values that point-in-time recovery sets are one megabyte above a multiple of 16.
give_way() {
  kept=$(sed -n "s/^wal_keep_size = '\([0-9]*\)MB'\$/\1/p" "$auto_conf" | tail -n 1)
  [ "${kept:-0}" -gt 33 ] && [ $((kept % 16)) = 1 ] || return 0
  { sql "alter system set wal_keep_size = '33MB'" && reload && timeout 5 psql -XAtqwc checkpoint; } > /dev/null 2>&1 || true
}

{ read -r prepared < /guardian/reserve-folder; } 2> /dev/null || prepared=''
if find_server; then folder=$data_directory; else folder=${prepared:-${PGDATA:-}}; fi
measure_log "$folder" || exit 0
if [ -n "${GUARDIAN_REMOVE_RESERVE:-}" ]; then
  rm -f "$reserve/first" "$reserve/second"
  end_brake
  rm -rf "$reserve"
  finish 'none: it is turned off'
fi

half_mib=$((volume_mib > 102400 ? 512 : volume_mib / 200))
half_mib=$((half_mib < 2 * segment_mib ? 2 * segment_mib : half_mib))
room_mib=$((free_mib + $(size_of first) + $(size_of second)))
if [ "$free_mib" -lt $((half_mib * 4)) ]; then give_way; fi
if [ ! -d "$reserve" ]; then
  is_ready || exit 0
  create_folder || { end_brake; finish "none: $obstacle"; }
fi
if [ $room_mib -lt $((half_mib * 4)) ] && { is_full || [ -e "$reserve/brake" ] || has_brake_setting; }; then keep_brake; fi
end_brake
if is_ready; then
  allocate second
  if [ $room_mib -ge $((half_mib * 4)) ]; then allocate first; fi
fi
finish "held: $(($(size_of first) + $(size_of second))) MiB"
