#!/bin/sh
# The commands of `guardian drill`, which runs them only in its own copy of the database.
. ./client.sh
through_service() { mariadb --host="$GUARDIAN_HOST" --user=app --skip-ssl-verify-server-cert --connect-timeout=2 --batch --skip-column-names --database=app "$@"; }
create_table() { through_service --execute='create table guardian_drill (n bigint primary key, x double)'; }
. ../../mysql/scripts/drill-sql.sh

case $GUARDIAN_HOOK in
drill.list) sql 'select n from app.guardian_drill';;
drill.members) sql 'select node_name from mysql.wsrep_cluster_members';;
esac
