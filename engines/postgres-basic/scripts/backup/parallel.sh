# shellcheck shell=sh disable=SC2154 # The other parts of a backup task set the variables.
# A migration has its dump in a file, so several sessions can each copy some of the tables. The main session still runs all other SQL in
# its order. Whenever something is unusual, it also copies all tables.

# Prints the container's limits as `memory BYTES` and `cpu QUOTA PERIOD`, for either version of cgroups.
print_limits() (
  cd /sys/fs/cgroup || exit 0
  echo "memory $(cat memory.max memory/memory.limit_in_bytes)"
  echo "cpu $(cat cpu.max cpu/cpu.cfs_quota_us cpu/cpu.cfs_period_us | tr '\n' ' ')"
)

# Prints how many sessions may work at once: at most four, and one for each CPU and for each 256 MiB that the container may use.
count_sessions() {
  [ -f "${GUARDIAN_DUMP_FILE:-}" ] || { echo 1; return; }
  print_limits 2> /dev/null | awk -v count="$(nproc 2> /dev/null)" '
    $2 ~ "^[0-9]+$" { allowed = int($2 / ($1 == "cpu" ? $3 : 268435456)); if (allowed < count) count = allowed }
    END { print (count > 4 ? 4 : count > 1 ? count : 1) }'
}

# wait_for_all PROCESSES fails if one of them does. A server that is the container's first process adopts any that is left behind,
# and takes its failure for a crash of a backend.
wait_for_all() {
  have_succeeded=true
  for child in $1; do wait "$child" || have_succeeded=false; done
  $have_succeeded
}

# print_bytes FROM TO prints a part of the dump.
print_bytes() { dd if="$GUARDIAN_DUMP_FILE" bs=64K iflag=skip_bytes,count_bytes skip="$1" count=$(($2 - $1)) status=none; }

# offset_of LINE prints where the dump first has this line. It fails with the grep of BusyBox.
offset_of() { match=$(command grep -abxF -m 1 -e "$1" "$GUARDIAN_DUMP_FILE") && echo "${match%%:*}"; }

# Prints a line for each database with more than 16 MB: its ID, the end of its first table, and the end of each session's share.
# It follows the tables only as long as nothing but comments stands between them, so it cannot take a string for a table.
plan_shares() {
  # A search for a backslash is the fastest. \encoding follows the line that begins a database. Long rows would make awk slow.
  grep -abE -B 1 -A 7 '^\\(\.$|encoding )' "$GUARDIAN_DUMP_FILE" | cut -b 1-200000 | awk -v begin="-- $key begin " -v sessions="$session_count" '
    function print_shares(   size, share, table, cuts) {
      size = ends[tables] - start
      if (tables < 2 || size < 16000000) return
      for (share = table = 1; share <= sessions; share++) {
        while (table < tables && (ends[table] + ends[table + 1]) / 2 < start + size * share / sessions) table++
        cuts = cuts sprintf(" %.0f", ends[table])
      }
      printf "%s %.0f%s\n", id, ends[1], cuts
    }
    $0 == "--" { if (state == "between") state = "ended"; next }
    { match($0, /^[0-9]+/); offset = substr($0, 1, RLENGTH) + 0; line = substr($0, RLENGTH + 2) }
    index(line, begin) == 1 { print_shares(); id = $NF; start = offset; tables = 0; state = "rows"; next }
    state == "rows" { if (line == "\\.") { ends[++tables] = offset + 3; state = "between" }; next }
    state == "between" && line !~ /^(--|$)/ { state = line ~ /^COPY ("[^"]*"|[.(), ])+ FROM stdin;$/ ? "rows" : "ended" }
    END { print_shares() }'
}

# Waits until the main session has reached the first table of a database. It fails if that session has ended, or waits for further SQL.
await_first_copy() {
  while :; do
    activity=$(query "select case when bool_or($ID = '$1' and query like 'COPY %') then 'copying'
        when bool_or(state <> 'idle' or state_change > now() - interval '5 s') then 'busy' end
      from pg_stat_activity where application_name = '$PGAPPNAME' and pid <> pg_backend_pid()") || return
    [ "$activity" = busy ] || break
    sleep 0.2
  done
  [ "$activity" = copying ]
}

# The foreign keys of an extension exist before the rows, and a function in a constraint or a column may read another table.
# So do the types of PostGIS.
DEPENDS_ON_ORDER="select exists (select from pg_trigger) or exists (select from pg_extension where extconfig is not null) or exists (
  select from pg_depend join pg_proc p on refclassid = 'pg_proc'::regclass and refobjid = p.oid join pg_language l on l.oid = prolang
  where classid = any ('{pg_constraint,pg_attrdef,pg_class}'::regclass[]) and p.oid >= 16384 and lanname not in ('c', 'internal'))"

# print_share FROM TO begins with the settings of pg_dump. psql takes the end of its input for the end of a table, so a mark follows.
print_share() {
  printf '%s\n' '\set ECHO errors' "set xmloption = content; set row_security = off; set search_path = '';" \
    "select set_config('client_encoding', current_setting('server_encoding'), false) \\gset"
  print_bytes "$1" "$2" && printf '%s\n' '\echo copied'
}

# copy_share TARGET FROM TO prints nothing unless it fails.
copy_share() {
  output=$(print_share "$2" "$3" | run_in "$1" 2>&1) && [ "$(last_line "$output")" = copied ] && return
  printf '%s\n' "${output:-a session has ended before its last table}" failed
  return 1
}

# share_tables ID END_OF_FIRST_TABLE END_OF_SHARE... prints the dump from `position` on, and advances that past the tables.
share_tables() {
  target=$(target_of "$1")
  print_bytes "$position" "$2" &
  printer=$! position=$2 main_end=$3 copiers=''
  shift 2
  if ! await_first_copy "$target" || [ "$(query_in "$target" "$DEPENDS_ON_ORDER")" != f ]; then wait "$printer"; return; fi
  while [ $# -gt 1 ]; do
    copy_share "$target" "$1" "$2" >&4 &
    copiers="$copiers $!"
    shift
  done
  if ! wait "$printer" || ! print_bytes "$position" "$main_end"; then wait; return 1; fi
  position=$1
  wait_for_all "$copiers"
}

# Passes on the rest of the dump without the tables that it copies itself, whose errors it writes to descriptor 4.
share_databases() {
  # The filter for an earlier psql holds its last lines back, so the main session would never reach the first table.
  if [ "$session_count" = 1 ] || ! knows_restrict || ! print_bytes 0 0 || ! position=$(offset_of "-- $key content"); then cat; return; fi
  plan_shares | {
    # shellcheck disable=SC2086 # It is a list.
    while read -r shares; do share_tables $shares || exit; done
    print_bytes "$position" "$(wc -c < "$GUARDIAN_DUMP_FILE")"
  }
}
