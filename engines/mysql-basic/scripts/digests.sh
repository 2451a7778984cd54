# shellcheck shell=sh disable=SC2154 # The files of compare.sh share their variables.
# The digests with which a migration compares two databases. They depend neither on the order of rows, nor on how a version stores them.
# Generated columns are left out, because a load computes them anew.

list_digests() {
  echo digests
  label="concat('digest\\ttable ', $(one_line "concat(table_schema, '.', table_name)"), '\\t')"
  # Each value has its length in front of it, so that no text can pass for the next column or for NULL.
  # The text of a FLOAT has only six digits, also in a dump, so it would hide what the dump has rounded.
  # A long value is hashed by itself, because `concat` gives NULL beyond max_allowed_packet. MySQL has no md5() since 9.6.
  is_long="cast(data_type as char) regexp 'blob|text|json|geom|line|polygon|multipoint'"
  column="concat(if($is_long, 'sha2(', ''), $(identifier column_name), if($is_long, ', 256)', if(data_type = 'float', ' + 0e0', '')))"
  value="concat('ifnull(concat(length(', $column, '), '':'', cast(', $column, ' as binary)), ''-'')')"
  queries=$(query "select concat('select concat(x''', hex($label), ''', count(*), '' '', ifnull(sum(cast(conv(left(sha2(concat(',
      group_concat($value order by cast(column_name as binary)), '), 256), 15), 16, 10) as unsigned)), 0)) from ', $TABLE, ';')
    from information_schema.columns where $(is_users table_schema) and extra not like '% GENERATED%'
      and (cast(table_schema as binary), cast(table_name as binary)) in (select cast(table_schema as binary), cast(table_name as binary) $TABLES)
    group by cast(table_schema as binary), cast(table_name as binary), table_schema, table_name;
    select concat('select concat(x''', hex(concat('digest\\tsequence ', $(one_line "concat(table_schema, '.', table_name)"), '\\t')),
      ''', next_not_cached_value) from ', $TABLE, ';') $RELATIONS and table_type = 'SEQUENCE'")
  lines "set time_zone = '+00:00';" "$queries" | run_input --quick
}
