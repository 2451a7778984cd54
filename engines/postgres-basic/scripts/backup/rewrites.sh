# shellcheck shell=sh disable=SC2154 # The other parts of a backup task set the variables.
# Notices a table that is truncated, rewritten or replaced after pg_dump has taken its snapshot, and before it has locked that table. The
# snapshot cannot see the rows in the table's new file, so the dump would have none. pg_dump prints nothing before it has all its locks.

print_table_files() {
  query_in "$1" "select relfilenode || ' ' || to_json(oid::regclass) from pg_class where relkind = 'r' and relpersistence <> 't' and oid >= 16384"
}

note_table_files() { table_files=$(print_table_files "$1"); }

# unless_rewritten ID COMMAND passes the output of pg_dump to that command, unless a table has another file than in `table_files`.
unless_rewritten() {
  IFS='' read -r beginning || return 0
  present_files=$(print_table_files "$1") || return 1
  rewritten=$(printf '%s\n' "$table_files" -- "$present_files" | awk '
    $0 == "--" { is_later = 1; next }
    { file = $1; name = substr($0, length(file) + 2) }
    !is_later { before[name] = file; next }
    name in before && before[name] != file && !count++ { print name }') || return 1
  if [ -n "$rewritten" ] && ! is_taken_as_it_is; then
    echo "$key rewritten $rewritten" >&2
    return
  fi
  [ -z "$rewritten" ] || echo "pg_dump: warning: the table $rewritten was rewritten as the dump began, so it may lack its rows" >&2
  printf '%s\n' "$beginning"
  "$2"
}
