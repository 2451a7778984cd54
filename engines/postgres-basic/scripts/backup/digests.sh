# shellcheck shell=sh disable=SC2154 # The other parts of compare.sh set the variables.
# The digests with which a migration compares two databases. They depend neither on the order of rows and columns, nor on the settings
# of a server. Materialized views and generated columns are left out, because a load computes them anew.

# digest_label WHAT [KIND] prints an SQL expression for the beginning of a line.
digest_label() { printf '%s\n' "E'${2:-digest}\\t' || $(field "$1 || ' in ' || current_database()") || E'\\t'"; }

# stable_name OID prints an SQL expression for the name of a relation. Unlike regclass, it does not depend on the version's keywords.
stable_name() {
  printf '%s\n' "(select string_agg(case when part ~ '^[a-z_][a-z0-9_]*\$' then part else quote_ident(part) end, '.' order by place)
    from unnest(parse_ident($1::regclass::text)) with ordinality parts (part, place))"
}

# The text of a column. A cast is cheapest, but a user can define one, and some cut blanks off. Each output of an xml value drops a line
# break at its beginning.
COLUMN_TEXT="format(case
  when atttypid = any ('{text,varchar,int2,int4,int8,numeric,float4,float8,bool,uuid,date,timestamp,timestamptz,json,jsonb}'::regtype[])
    then 'coalesce(t.%I::text, '''')'
  when atttypid = 'xml'::regtype then 'ltrim(concat(t.%I), chr(10))' else 'concat(t.%I)' end, attname)"

# The hash of each column is the seed for the next one, and NULL changes that seed. That is much faster than the text of the whole row.
ROW_HASH="(select coalesce(string_agg(format('hashtextextended(%s collate \"C\", num_nulls(t.%I) # ', $COLUMN_TEXT, attname), ''
    order by attname collate \"C\"), '') || '2' || repeat(')', count(*)::int)
  from pg_attribute where attrelid = c.oid and attnum > 0 and not attisdropped and attgenerated = '')"

# A partitioned table has one digest, because a load may put a row into another partition. These have one for each partition instead,
# because a foreign partition must not be read, or because they belong to an extension.
SPLIT_TABLES="(select partrelid from pg_partitioned_table
  where not ($(is_users pg_class partrelid)) or partrelid in (select pg_partition_root(ftrelid)::oid from pg_foreign_table))"

# print_table_digests SHARE SHARES prints the queries for one of several sessions.
print_table_digests() {
  printf '%s\n' "select format('select %L || count(*) || '' '' || coalesce(sum(%s), 0) from %s %s t',
      $(digest_label "'table ' || $(stable_name c.oid)"), $ROW_HASH, case relkind when 'r' then 'only' end, oid::regclass)
    from pg_class c where relpersistence <> 't' and $(is_users pg_class c.oid) and abs(hashoid(oid) % $2) = $1 and case relkind
      when 'p' then not relispartition and oid not in $SPLIT_TABLES
      when 'r' then not relispartition or pg_partition_root(oid)::oid in $SPLIT_TABLES end \\gexec"
}

# The rows of an extension's tables differ between its versions, so they are only counted.
print_row_counts() {
  printf '%s\n' "select format('select %L || count(*) from only %s', $(digest_label "'table ' || $(stable_name name)" rows), name)
    $EXTENSION_TABLES \\gexec"
}

# A load fills the holes in a large object with zeros.
print_other_digests() {
  printf '%s\n' "select format('select %L || last_value || '' '' || is_called from %s', $(digest_label "'sequence ' || $(stable_name c.oid)"), oid::regclass)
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
  files=$(mktemp -d "${GUARDIAN_DIR:-/guardian}/digests.XXXXXX" 2> /dev/null || mktemp -d)
  trap 'rm -rf "$files"' EXIT
  echo digests
  for id in $ids; do
    sessions='' has_failed=''
    for share in $(seq 0 $((shares - 1))); do
      print_table_digests "$share" "$shares" | run_in "$id" > "$files/$share" &
      sessions="$sessions $!"
    done
    { print_other_digests; print_row_counts; } | run_in "$id" || has_failed=yes
    for session in $sessions; do wait "$session" || has_failed=yes; done
    [ -z "$has_failed" ] || fail "A table in the database $(name_of "$id") cannot be read."
    cat "$files"/*
  done
)
