#!/bin/bash
# The commands of `guardian drill`, which runs them only in its own copy of the database.
. ./client.sh
through_service() { client "$GUARDIAN_HOST" --database=guardian_drill "$@"; }
create_table() {
  sql 'create database if not exists guardian_drill; create table guardian_drill.guardian_drill (n bigint primary key, x double)' "$GUARDIAN_HOST"
}
. ./drill-sql.sh

case $GUARDIAN_HOOK in
drill.list) sql 'select n from guardian_drill.guardian_drill';;
drill.members) sql "select member_host from performance_schema.replication_group_members where member_state = 'ONLINE'";;
esac
