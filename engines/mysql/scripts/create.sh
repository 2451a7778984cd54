#!/bin/bash
# Creates an empty database in which root has its password. That is no transaction, so it fits every group.
set -eu
data=${DATA_FOLDER:=/var/lib/mysql/data}
# After a snapshot that was not taken at one moment, the server may count a transaction that its tables lack. A clone is exact.
if [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" = copy/exists ]; then rm -rf "$data"; fi
if [ -d "$data/mysql" ]; then exit 0; fi
# shellcheck disable=SC2001 # sed is as clear here.
password=$(sed "s/[\\\\']/\\\\&/g" <<< "$MYSQL_ROOT_PASSWORD")
cat > /tmp/root.sql <<EOF
set sql_log_bin = 0;
alter user root@localhost identified by '$password';
create user root identified by '$password';
grant all on *.* to root with grant option;
EOF
rm -rf "$data.new"
mysqld --initialize-insecure --datadir="$data.new" --init-file=/tmp/root.sql
mv -T "$data.new" "$data"
