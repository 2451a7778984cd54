# shellcheck shell=sh disable=SC2034 # The other parts of a backup task read the variables.
# Queries that print the SQL for a database itself. What pg_dump --create writes would tie the content to the name of the database.

# settings_of OID CLAUSE prints a query for the settings of a database, or with 0 for those of ALTER ROLE ALL. The values of some
# settings are lists of quoted names, and need a string for each name.
settings_of() {
  printf '%s\n' "select format('ALTER ROLE %s$2 SET %I TO %s;', case setrole when 0 then 'ALL' else setrole::regrole::text end, name,
      case when name in ('search_path', 'temp_tablespaces', 'session_preload_libraries', 'local_preload_libraries') then
        coalesce((select string_agg(quote_literal(coalesce(replace(item[1], '\"\"', '\"'), item[2])), ', ')
          from regexp_matches(value, '\"((?:[^\"]|\"\")*)\"|([^\", ]+)', 'g') item), '''''')
      else quote_literal(value) end)
    from pg_db_role_setting, unnest(setconfig) entry, split_part(entry, '=', 1) name, substr(entry, length(name) + 2) value
    where setdatabase = $1 and (setdatabase <> 0 or setrole = 0) and name <> 'timescaledb.restoring';"
}

define_property_queries() {
  # The options of CREATE DATABASE, for a row d of pg_database. The columns for the locale differ between the versions.
  CREATE_OPTIONS="(select concat_ws(' ', format('encoding %L lc_collate %L lc_ctype %L', pg_encoding_to_char(encoding), datcollate, datctype),
      case columns ->> 'datlocprovider'
        when 'c' then 'locale_provider libc'
        when 'i' then format('locale_provider icu icu_locale %L', coalesce(columns ->> 'datlocale', columns ->> 'daticulocale'))
        when 'b' then format('locale_provider builtin builtin_locale %L', columns ->> 'datlocale') end,
      'icu_rules ' || quote_literal(translate(columns ->> 'daticurules', E'\\n\\r', '  ')))
    from to_jsonb(d) columns)"

  # Prints the statements that give the database in the psql variable `database` the owner, privileges and settings of the current one.
  PROPERTIES="set quote_all_identifiers = on;
    select oid as oid from pg_database where datname = current_database() \\gset
    select format('ALTER DATABASE :\"database\" OWNER TO %s;
ALTER DATABASE :\"database\" RESET ALL;
ALTER DATABASE :\"database\" IS_TEMPLATE %s CONNECTION LIMIT %s;
COMMENT ON DATABASE :\"database\" IS %L;', datdba::regrole, datistemplate::text, datconnlimit, shobj_description(oid, 'pg_database'))
      from pg_database where oid = :oid;
    select format('SECURITY LABEL FOR %I ON DATABASE :\"database\" IS %L;', provider, label)
      from pg_shseclabel where classoid = 'pg_database'::regclass and objoid = :oid;
    select format('REVOKE ALL ON DATABASE :\"database\" FROM PUBLIC, %s;', datdba::regrole) from pg_database where oid = :oid and datacl is not null;
    select format(case grantor when datdba then '%2\$s' else 'SET ROLE %s; %s RESET ROLE;' end, grantor::regrole,
        format('GRANT %s ON DATABASE :\"database\" TO %s%s;', privilege_type, case grantee when 0 then 'PUBLIC' else grantee::regrole::text end,
          case when is_grantable then ' WITH GRANT OPTION' end))
      from pg_database, aclexplode(datacl) with ordinality where oid = :oid order by grantor <> datdba, ordinality;
    $(settings_of :oid ' IN DATABASE :"database"')"
}
define_property_queries

# print_properties ID prints the SQL that makes the session's database like this one.
print_properties() {
  printf '%s\n' 'SELECT pg_catalog.current_database() AS database \gset'
  query_in "$1" "$PROPERTIES"
}
