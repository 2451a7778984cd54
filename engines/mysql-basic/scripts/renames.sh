# shellcheck shell=sh disable=SC2154 # The files of a backup task share their variables.
# Notices a table that is renamed during a dump, as by an online schema change. The dump's snapshot does not cover names, so it would have
# the old rows of the table that was swapped in, or would miss a table that has moved. InnoDB's ID of a table stays with it.

# Prints nothing if the login lacks the privilege PROCESS. TRUNCATE and ALTER TABLE give a table a new ID, and use names with #sql meanwhile.
print_table_ids() {
  if $is_mysql_8; then catalogue=innodb_tables; else catalogue=innodb_sys_tables; fi
  query "select table_id, $(one_line name) from information_schema.$catalogue where name not like '%#sql%'" 2> /dev/null || true
}

# require_same_names IDS_BEFORE
require_same_names() {
  [ "${DUMP_ALLOWS_RENAMES:-}" != true ] || return 0
  renamed=$(lines "$1" -- "$(print_table_ids)" | awk -F '\t' '
    $0 == "--" { is_later = 1; next }
    !is_later { before[$1] = $2; next }
    $1 in before && before[$1] != $2 && ++count <= 5 { print before[$1] " to " $2 }' | join_lines)
  [ -n "$renamed" ] || return 0
  renamed="Tables were renamed during the dump, so it may lack rows or tables: $renamed."
  if is_taken_as_it_is; then warn "$renamed"; else fail "$renamed Repeat the backup, or schedule it for a time without such changes. If those tables do not matter, set DUMP_ALLOWS_RENAMES to true in tasks.dump.env."; fi
}
