#!/bin/bash
# Fetches the schemas and sample data of other projects if they are missing, and prints the directory that has them.
# It has a file DATABASE.sql for each, and Django in the folder python.
# shellcheck disable=SC2154 # env.sh and archive.sh set the variables.
set -euo pipefail
for library in env archive; do
  # shellcheck source=/dev/null
  . "$(dirname "$0")/../../cluster/$library.sh"
done

directory=$CLUSTER_CACHE/dumps-mysql-applications-$(digest < "$0")
(
  into "$directory" 1000
  "$HERE/install.sh" python3
  unpack "$T/packages" mediawiki roundcube-core icinga2-ido-mysql zabbix-server-mysql mariadb-test-data python3-{django,pymysql,asgiref,sqlparse,tz}
  cd "$T/packages/usr/share"
  cp mediawiki/maintenance/tables-generated.sql "$T/done/mediawiki.sql"
  cp roundcube/SQL/mysql.initial.sql "$T/done/roundcube.sql"
  cp icinga2-ido-mysql/schema/mysql.sql "$T/done/icinga.sql"
  gzip -dc zabbix-server-mysql/{schema,images}.sql.gz > "$T/done/zabbix.sql"
  cat mysql/mysql-test/include/{world_schema,world}.inc | grep -v '^--' > "$T/done/world.sql"
  mv ../lib/python3/dist-packages "$T/done/python"
  mv "$T/done" "$directory"
) >&2
echo "$directory"
