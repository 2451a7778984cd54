# shellcheck shell=sh disable=SC2154 # The files of a backup task share their variables.
# The task inventory. It prints no identity, because server_uuid differs between the members and the name of a group comes from the configuration.

# objects DATABASE KIND NAME REST_OF_QUERY prints a query for lines of the inventory.
objects() { lines "select 'object', $(one_line "$1"), $2, $(one_line "$3") $4;"; }

print_database_queries() {
  lines "select 'database', $(one_line name), sum(size), sum(estimate) from (select cast(schema_name as binary) name, 0 size, 0 estimate $DATABASES
    union all select cast(table_schema as binary), coalesce(data_length + index_length, 0), coalesce(table_rows, 0) $TABLES) sizes group by name;"
  objects table_schema "case table_type when 'BASE TABLE' then 'table' when 'SYSTEM VERSIONED' then 'system-versioned table' else lower(table_type) end" \
    table_name "$RELATIONS and not $is_invalid_view"
  objects table_schema "'index'" "concat(table_name, '.', index_name)" "from information_schema.statistics where $(is_users table_schema) and seq_in_index = 1"
  constraints="from information_schema.table_constraints where $(is_users table_schema) and constraint_type"
  objects table_schema "'foreign key'" "concat(table_name, '.', constraint_name)" "$constraints = 'FOREIGN KEY'"
  # The server names some check constraints and partitions anew, so those are only counted for each table.
  objects table_schema "'check constraint'" "concat('of ', table_name)" "$constraints = 'CHECK'"
  objects table_schema "'partition'" "concat('of ', table_name)" "from information_schema.partitions where $(is_users table_schema) and partition_name is not null"
  objects trigger_schema "'trigger'" trigger_name "from information_schema.triggers where $(is_users trigger_schema)"
  objects routine_schema 'lower(routine_type)' routine_name "from information_schema.routines where $(is_users routine_schema)"
  # An event with an end may have been dropped or disabled by the time of a restore.
  is_endless="event_type = 'RECURRING' and ends is null"
  objects event_schema "'event'" event_name "$EVENTS and (on_completion = 'PRESERVE' or $is_endless)"
  objects event_schema "'enabled event'" event_name "$EVENTS and status = 'ENABLED' and $is_endless"
}

# Grants are named by their object, because the names of privileges change between versions.
print_account_queries() {
  name="concat(user, '@', host)"
  objects "''" "'account'" "$name" "$ACCOUNTS and user <> 'PUBLIC'"
  objects "''" "'grant'" "concat('ON ', $(identifier db), '.* TO ', $name)" "from mysql.db where $IS_CARRIED"
  objects "''" "'grant'" "concat('ON *.* TO ', $name)" "$ACCOUNTS and concat('''', user, '''@''', host, '''') in
    (select cast(grantee as binary) from information_schema.user_privileges where privilege_type <> 'USAGE')"
  if $is_mysql_8; then
    objects "''" "'granted role'" "concat(role, ' TO ', $name)" "from (select from_user role, to_user user, to_host host from mysql.role_edges) edges where $IS_CARRIED"
    objects "''" "'default role'" "concat(default_role_user, ' OF ', $name)" "from mysql.default_roles where $IS_CARRIED"
  elif $is_mariadb; then
    objects "''" "'granted role'" "concat(role, ' TO ', $name)" "from mysql.roles_mapping where $IS_CARRIED"
    objects "''" "'default role'" "concat(default_role, ' OF ', $name)" "$ACCOUNTS
      and (cast(default_role as binary), user, host) in (select cast(role as binary), user, host from mysql.roles_mapping)"
  fi
}

inventory() {
  printf 'version\t%s\n' "$version"
  find_invalid_views
  print_database_queries | run_input --quick
  $sees_everything || return 0
  print_account_queries | run_input --quick
  for_object_grants "concat('object\\t\\tgrant\\t', $(one_line "concat(ltrim(object), ' TO ', user, '@', host)"))" exists
}
