# shellcheck shell=bash
# shellcheck disable=SC2154 # group.sh sets group and datadir.
# MySQL compares members only by their GTIDs. A group that starts without a member gives the numbers of that member's last transactions to
# other ones, and would later admit the member with different rows. So each restart of the group is recorded in this table, with the GTID set
# from which it started. The record has GTIDs of a new source, whose UUID begins like the name of the group.
starts=stateful_guardian.group_starts

# Each of these prints a part of a GTID set: the transactions of the group, and the sources of the records.
group_transactions() {
  tr , '\n' <<< "$1" | sed -n "s/^$group:.*/&/p" | tr '\n' ,
}
start_records() {
  tr , '\n' <<< "$1" | sed -n "s/^$group:.*//; s/^\(${group:0:24}[0-9a-f]*\):.*/\1:1/p" | tr '\n' ,
}

# lacks SET OTHER succeeds if OTHER has a GTID that is not in SET.
lacks() {
  local is_subset
  is_subset=$(sql "select gtid_subset('$2', '$1')") || fail "The server of this pod cannot compare GTID sets."
  [ "$is_subset" = 0 ]
}

# note_start FORCED SET keeps the record on the volume until the group runs, and prints the name of that file.
note_start() {
  local file
  printf -v file '%s/guardian-start-%s%08x%04x' "$datadir" "${group:0:24}" "$(date +%s)" $((GUARDIAN_ORDINAL % 65536))
  echo "$1 $2" > "$file"
  echo "$file"
}

# The server skips a statement whose GTID it already has, so this can be repeated.
record_starts() {
  local file source forced transactions primary
  for file in "$datadir/guardian-start-"*; do
    [ -s "$file" ] || continue
    source=${file##*/guardian-start-}
    read -r forced transactions < "$file"
    primary=$(sql "select if(member_id = @@server_uuid, '127.0.0.1', member_host) from $members where member_role = 'PRIMARY'")
    wait_until_writable "$primary"
    sql "set gtid_next = '$source:1'; create database if not exists ${starts%.*};
      set gtid_next = '$source:2'; create table if not exists $starts
        (source char(36) primary key, forced boolean not null, started_from text not null, started_at timestamp default current_timestamp);
      set gtid_next = '$source:3'; insert into $starts (source, forced, started_from) values ('$source', $forced, '$transactions')" "$primary"
    rm "$file"
  done
}

# dropped_transactions SET PRIMARY prints something if the group has restarted without transactions of this set:
# 1 if an administrator forced that start and otherwise 0, and then these transactions.
dropped_transactions() {
  local has_table own
  own=$(group_transactions "$1")
  has_table=$(sql "select count(*) from information_schema.tables where concat(table_schema, '.', table_name) = '$starts'" "$2") || return
  [ "$has_table" != 0 ] || return 0
  sql "select forced, gtid_subtract('$own', started_from) from $starts
    where not gtid_subset(concat(source, ':1'), '$1') and not gtid_subset('$own', started_from) order by started_at limit 1" "$2"
}
