# shellcheck shell=sh disable=SC2154 # The other parts of compare.sh set the variables.
# The digests with which a migration compares two databases. They depend neither on the order of rows and columns, nor on the settings
# of a server. Materialized views and generated columns are left out, because a load computes them anew.

# digest_label WHAT prints an SQL expression for the beginning of a line.
digest_label() { printf '%s\n' "E'digest\\t' || $(field "$1 || ' in ' || current_database()") || E'\\t'"; }

# print_table_digests SHARE SHARES prints the queries for one of several sessions.
print_table_digests() {
  printf '%s\n' "select format('select %L || count(*) || '' '' || coalesce(sum(hashtextextended(row(%s)::text collate \"C\", 0)), 0) from only %s t',
      $(digest_label "'table ' || oid::regclass::text"),
      (select string_agg(format('t.%I', attname), ', ' order by attname collate \"C\") from pg_attribute
        where attrelid = c.oid and attnum > 0 and not attisdropped and attgenerated = ''), oid::regclass)
    $TABLES and relkind = 'r' and abs(hashoid(oid) % $2) = $1 \\gexec"
}

# A load fills the holes in a large object with zeros.
print_other_digests() {
  printf '%s\n' "select format('select %L || last_value || '' '' || is_called from %s', $(digest_label "'sequence ' || oid::regclass::text"), oid::regclass)
    from pg_class c where relkind = 'S' and relpersistence <> 't' and $(is_users pg_class c.oid) \\gexec
    select $(digest_label "'large objects'") || (select count(*) from pg_largeobject_metadata) || ' ' ||
      coalesce(sum(hashtextextended(row(loid, pageno, btrim(data, '\\x00'))::text collate \"C\", 0)), 0)
    from pg_largeobject where btrim(data, '\\x00') <> '';"
}

# Each session writes to a file of its own, or their lines could mix.
list_digests() (
  override DateStyle=ISO IntervalStyle=postgres TimeZone=UTC extra_float_digits=3 bytea_output=hex lc_monetary=C row_security=off
  shares=$(nproc 2> /dev/null || echo 2)
  [ "$shares" -le 4 ] || shares=4
  files=$(mktemp -d /guardian/digests.XXXXXX 2> /dev/null || mktemp -d)
  trap 'rm -rf "$files"' EXIT
  echo digests
  for id in $ids; do
    sessions='' has_failed=''
    for share in $(seq 0 $((shares - 1))); do
      print_table_digests "$share" "$shares" | run_in "$id" > "$files/$share" &
      sessions="$sessions $!"
    done
    print_other_digests | run_in "$id" || has_failed=yes
    for session in $sessions; do wait "$session" || has_failed=yes; done
    [ -z "$has_failed" ] || fail "A table in the database $(name_of "$id") cannot be read."
    cat "$files"/*
  done
)
