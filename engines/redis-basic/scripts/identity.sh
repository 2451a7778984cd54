# shellcheck shell=sh
# shellcheck disable=SC2154 # client.sh and storage.sh set the variables.
# Redis has no identifier of its data, so this finds out whether the start of the server found any keys. It needs storage.sh.
# KEEPS_DATA is set by a policy that has a key of its own, and that writes a snapshot before each stop.

# Later snapshots and rewrites destroy the evidence, so the first answer is kept: `found`, `nothing`, `outdated`, or the time of a file without keys.
START_NOTE=${GUARDIAN_DIR:-/guardian}/redis-start

# It exists while a primary has writes that are only in its memory and in its replicas, and has the run and the time of the last snapshot.
UNSAVED_NOTE=${GUARDIAN_DIR:-/guardian}/redis-unsaved

# Prints when each of these files was written, the oldest first.
times_of() { stat -L -c %Y "$@" 2> /dev/null | sort -n; }

judge_snapshot() {
  _name=$(config_value dbfilename) || _name=''
  if [ -n "$_name" ]; then set -- "$folder/$_name"; else set -- "$folder"/*.rdb; fi
  _time=$(times_of "$@" | tail -n 1)
  # Redis 6.2 does not count what it has loaded. In a snapshot, each database with keys begins with FE, its number, and FB.
  if [ -z "$loaded" ]; then
    if ! $is_folder_known || [ ! -r "$folder" ]; then echo found; return; fi
    if [ -n "$_time" ] && { [ "$(cat "$@" | head -c 4096 | wc -c)" = 4096 ] || od -An -v -tx1 "$@" | tr -d '\n' | grep -q ' fe .. fb'; }; then
      echo found; return
    fi
  fi
  if [ -n "$_time" ] && { [ "$_time" -le "$started" ] || [ "$(field rdb_saves "$info")" = 0 ]; }; then echo "$_time"; else echo nothing; fi
}

# times_of_listed FOLDER does so for the files that a manifest names. Redis ignores all others, also after it has lost its manifest.
times_of_listed() {
  _listed=$(awk '$1 == "file" { print $2 }' "$1"/*.manifest 2> /dev/null) || true
  for _file in $_listed; do times_of "$1/$_file"; done | sort -n
}

# Redis does not count the keys that the commands of an append-only file create. So the question is whether that file is new.
judge_append_only_file() {
  _name=$(config_value appenddirname) || _name=''
  _times=$(times_of "$folder/${_name:-appendonlydir}"/* "$folder"/*.aof)
  case $(field aof_last_rewrite_time_sec "$info")/$(field aof_rewrite_in_progress "$info")$(field aof_rewrite_scheduled "$info") in -1/00)
    if [ -z "$loaded" ]; then
      [ "$(field aof_base_size "$info")" != 0 ] || { echo nothing; return; }
    else
      _oldest=$(times_of_listed "$folder/${_name:-appendonlydir}" | head -n 1)
      [ "${_oldest:-0}" -lt $((started - 1)) ] || { echo nothing; return; }
    fi;;
  esac
  if [ "$size" = 0 ] && [ -n "$_times" ]; then echo "$_times" | tail -n 1; else echo found; fi
}

# Succeeds if the previous server had unsaved writes that its replicas had too, and has written no snapshot since.
has_loaded_old_snapshot() {
  { read -r _run _saved < "$UNSAVED_NOTE"; } 2> /dev/null && [ "$_run" != "$run" ] || return 1
  _name=$(config_value dbfilename) || _name=''
  if [ -n "$_name" ]; then _time=$(times_of "$folder/$_name"); else _time=$(times_of "$folder"/*.rdb | tail -n 1); fi
  [ -n "$_time" ] && [ "$_time" -le "$_saved" ]
}

note_unsaved_writes() {
  case $(field role "$info")/$(field aof_enabled "$info")/$(field connected_slaves "$info")/$(field rdb_changes_since_last_save "$info") in
  master/0/[1-9]*/[1-9]*) _note="$run $(field rdb_last_save_time "$info")";;
  *) _note=''; [ -s "$UNSAVED_NOTE" ] || return 0;;
  esac
  { printf '%s' "${_note:+$_note$NEWLINE}" > "$UNSAVED_NOTE"; } 2> /dev/null || true
}

judge_start() {
  started=$(start_time) loaded=$(field rdb_last_load_keys_loaded "$info") _expired=$(field rdb_last_load_keys_expired "$info")
  if has_loaded_old_snapshot; then
    echo outdated
  elif [ $((${loaded:-0} + ${_expired:-0})) -gt "$own_keys" ]; then
    echo found
  elif [ "$(field aof_enabled "$info")" = 1 ]; then
    judge_append_only_file
  else
    judge_snapshot
  fi
}

# Succeeds if the data comes from another server. Redis 6.2 only tells whether it has been a replica.
has_copied_a_primary() {
  case $(field master_link_status "$info")/$(field total_net_repl_input_bytes "$info") in
  up/* | */[1-9]*) return 0;;
  /) [ "$(field second_repl_offset "$info")" != -1 ];;
  *) return 1;;
  esac
}

# A node that joins a Redis Cluster is meant to be empty. The nodes of a new cluster get their slots by ADDSLOTS instead.
is_new_shard() {
  [ "$(field cluster_enabled "$info")" = 1 ] || return 1
  case $(cli cluster info) in
  *cluster_slots_assigned:0*) return 0;;
  *_meet_*) ! cli info commandstats | grep -q '^cmdstat_cluster|addslots';;
  *) return 1;;
  esac
}

print_identity() {
  size=$(echo "$info" | awk -F '[=,]' '/^db[0-9]+:keys=/ { sum += $2 } END { printf "%.0f", sum }') own_keys=0
  if [ -n "${KEEPS_DATA:-}" ] && [ "$size" != 0 ] && [ "$(cli exists guardian)" = 1 ]; then own_keys=1 size=$((size - 1)); fi
  if find_folder; then is_folder_known=true; else is_folder_known=false; fi
  run=$(field run_id "$info")
  { read -r noted_run noted < "$START_NOTE"; } 2> /dev/null && [ "$noted_run" = "$run" ] || noted=''
  if has_copied_a_primary; then start=found; else start=${noted:-$(judge_start)}; fi
  [ "$start" = "$noted" ] || { echo "$run $start" > "$START_NOTE"; } 2> /dev/null || true
  if [ "$start" != found ] && [ "$(field role "$info")" = master ] && ! is_new_shard; then
    echo "created: $run"
    case $start in nothing) ;; outdated) echo 'outdated: yes';; *) echo "emptied: $start";; esac
  fi
  note_unsaved_writes
  echo "size: $size"
  if { $is_folder_known && ! is_on_volume; } || { [ -z "${KEEPS_DATA:-}" ] && saves_nothing; }; then echo "persistence: none"; fi
}
