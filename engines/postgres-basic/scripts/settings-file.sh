# shellcheck shell=sh disable=SC2154 # room.sh sets the variables.
# Edits the server's files of settings. Unlike ALTER SYSTEM, that keeps the owner's line for the same setting, and needs no server.

# replace_lines FILE TEST FIRST LAST removes the lines for which the function TEST succeeds, and adds the texts FIRST and LAST, which can be
# empty. It sets `has_changed`. If the volume is full, or the server rewrites the file meanwhile, it fails and changes nothing.
replace_lines() {
  _before=$(cat "$1") || return 1
  _after=$(printf '%s\n' "$_before" | {
    [ -z "$3" ] || printf '%s\n' "$3"
    while IFS='' read -r _line; do "$2" "$_line" || printf '%s\n' "$_line"; done
    printf '%s\n' "$4"
  })
  [ "$_after" != "$_before" ] || return 0
  _new=${1%/*}/pgsql_tmp_settings.$$
  # The copy has the owner and the mode of the file.
  if cp -p "$1" "$_new" && printf '%s\n' "$_after" > "$_new" && sync "$_new" && [ "$(cat "$1")" = "$_before" ] && mv "$_new" "$1"; then
    # shellcheck disable=SC2034 # reserve.sh reads it.
    has_changed=true
  else
    rm -f "$_new"
    return 1
  fi
}

# The values that point-in-time recovery gives to wal_keep_size are one megabyte above a multiple of 16.
is_our_keep() {
  _megabytes=${1#"wal_keep_size = '"}
  _megabytes=${_megabytes%"MB'"}
  case $_megabytes in '' | 0* | *[!0-9]*) return 1;; esac
  [ $((_megabytes % 16)) = 1 ]
}

is_about_our_keep() { is_our_keep "$1" || [ "${1%% *}" = stateful_guardian.lowered_wal_keep_size ]; }

# Sets `kept_mib` to the guardian's wal_keep_size, and fails if there is none.
find_our_keep() {
  kept_mib=''
  while IFS='' read -r _line; do
    if is_our_keep "$_line"; then kept_mib=$_megabytes; fi
  done < "$auto_conf"
  [ -n "$kept_mib" ]
}

# Prints a query for the megabytes that the server would keep without the guardian.
owners_keep_query() {
  printf %s "select coalesce((select setting::int from pg_settings where name = 'wal_keep_size' and source = 'command line'), (select size
    from pg_file_settings, cast(case lower(name) when 'wal_keep_size' then pg_size_bytes(regexp_replace(setting, '[0-9]\$', '\\&MB')) >> 20 end as int) size
    where size >= 0 and not (sourcefile like '%/postgresql.auto.conf' and size % 16 = 1) order by seqno desc limit 1), 0)"
}
