# shellcheck shell=sh
# If the pods have no root password, the clients can use only the application's database.
# shellcheck disable=SC2154 # client.sh sets `user`.
if find_setting MARIADB_USER MYSQL_USER && [ "$value" = "$user" ] && find_setting MARIADB_DATABASE MYSQL_DATABASE; then database=$value; else database=guardian_drill; fi

# Root may write to a read-only replica. This statement fails there, because its subquery then has two rows.
require_primary="--init-command=set @primary = (select 1 union all select 1 from dual where concat(@@read_only) not in ('0', 'OFF'))"
through_service() { remote "$GUARDIAN_HOST" "$require_primary" --database="$database" "$@"; }

create_table() {
  remote "$GUARDIAN_HOST" "$require_primary" --execute="create database if not exists \`$database\`;
    create table \`$database\`.guardian_drill (n bigint primary key, x double)"
}

list_numbers() { sql 'select n from guardian_drill' --database="$database"; }

. ../../mysql/scripts/drill-sql.sh
