# shellcheck shell=sh disable=SC2154 # The files of a backup task share their variables.
# Names what a server has and its dump does not carry.

# warn_each QUERY warns with each sentence that the query returns.
warn_each() {
  sentences=$(query "$1")
  warn_lines '' "$sentences" ''
}

# warn_lacks KIND NAME REST_OF_QUERY [END_OF_SENTENCE]
warn_lacks() { warn_each "select concat('The dump lacks the $1 ', $(one_line "$2"), '${4:-}.') $3"; }

# Succeeds if the server and its mariadb-dump can dump the history of system-versioned tables, as they can since 10.11.
can_dump_history() { [ -n "$(query "show variables like 'system_versioning_insert_history'")" ]; }

# print_lost_histories [CONDITION] prints the system-versioned tables whose history no dump carries. One that is kept by transaction IDs means nothing elsewhere.
print_lost_histories() {
  $is_mariadb || return 0
  versioned="$TABLES and table_type = 'SYSTEM VERSIONED' and ${1:-true}"
  if can_dump_history; then
    run_generated "select concat('select ', quote(concat($TABLE)), ' from information_schema.columns where table_schema = ', quote(table_schema),
      ' and table_name = ', quote(table_name), ' and generation_expression = ''ROW START'' and data_type = ''bigint'';') $versioned"
  else
    query "select concat($TABLE) $versioned"
  fi
}

warn_of_omissions_in_databases() {
  warn_each "select concat('Tables without transactions are not dumped as of the same moment as the others: ', min(concat($TABLE)),
    if(count(*) > 1, concat(' and ', count(*) - 1, ' more'), ''), '.') $TABLES and engine in ('MyISAM', 'Aria', 'MEMORY', 'CSV', 'ARCHIVE') having count(*) > 0"
  warn_lacks 'rows of the table' "concat($TABLE)" "$TABLES and engine in ('FEDERATED', 'CONNECT', 'SPIDER', 'S3', 'OQGRAPH')" ', which are stored outside of this server'
  warn_lacks view "concat($TABLE)" "$RELATIONS and $is_invalid_view" ', because it is invalid. Its query is in a comment at the start of the dump'
  warn_lines 'The dump lacks the history of the table ' "$lost_histories" '. Only a history with timestamps can be dumped, and only since MariaDB 10.11.'
  $is_mysql_8 || return 0
  warn_lacks 'option READ ONLY of the database' schema_name "from information_schema.schemata_extensions where options like '%READ ONLY=1%'"
}

SYSTEM_TABLES='.*_(priv|stats|cost|log)|component|db|default_roles|event|func|global_grants|host|password_history|plugin|proc|servers|user'
SYSTEM_TABLES="$SYSTEM_TABLES|(gtid|help|ndb|replication|roles?|slave|time|wsrep)_.*|sys_config|transaction_registry"

# Replication and its settings belong to the installation, and are not named.
warn_of_omissions_in_server() {
  warn_lacks account "$ACCOUNT" "from mysql.user where user = 'root' and host not in ('localhost', '127.0.0.1', '::1', '%')
    and cast(host as binary) not in (lower(@@hostname), $(bytes "${MARIADB_ROOT_HOST:-${MYSQL_ROOT_HOST:-}}"))
    and cast(host as binary) not like concat($(bytes "${GUARDIAN_POD%-*}"), '-%')" ', because root belongs to the installation'
  in_system=', because it is in a system database'
  warn_lacks table "concat($TABLE)" "from information_schema.tables where cast(table_schema as binary) in ('mysql', 'sys') and $IS_TABLE
    and table_name not regexp '^($SYSTEM_TABLES)\$'" "$in_system"
  warn_lacks routine "concat('mysql.', routine_name)" "from information_schema.routines where routine_schema = 'mysql'
    and routine_name not in ('AddGeometryColumn', 'DropGeometryColumn')" "$in_system"
  warn_lacks event "$EVENT" "from information_schema.events where not ($(is_users event_schema))" "$in_system"
  warn_lacks plugin name "from mysql.plugin where name not regexp '^(group_replication|clone|rpl_semi_sync_.*|auth_socket|unix_socket|wsrep.*)\$'"
  warn_lacks 'loadable function' name 'from mysql.func'
  warn_lacks 'foreign server' server_name 'from mysql.servers'
  $is_mysql_8 || return 0
  warn_lacks component component_urn "from mysql.component where component_urn <> 'file://component_percona_telemetry'"
  warn_lacks setting variable_name "from performance_schema.persisted_variables
    where variable_name not regexp '^(group_replication_.*|rpl_semi_sync_.*|server_id|(super_)?read_only)\$'" ', which was made with SET PERSIST'
  warn_lacks 'resource group' resource_group_name "from information_schema.resource_groups where resource_group_name not regexp '^(USR|SYS)_(default|internal)\$'"
  warn_lacks tablespace name "from information_schema.innodb_tablespaces where space_type = 'General' and name <> 'mysql'" '. Its tables are restored outside of it'
}
