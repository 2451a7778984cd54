#!/bin/sh
# Creates the database in the first pod of a new cluster. Galera copies it to the others when they start.
set -eu
data=${DATA_FOLDER:=/var/lib/mysql/data}
if [ "$GUARDIAN_CLUSTER" = new ] && [ "$GUARDIAN_ORDINAL" = 0 ]; then
  touch /run/mysqld/first
  # shellcheck disable=SC2086 # The value is one word, or a list of words.
  if [ -d $data ]; then exit 0; fi
  # shellcheck disable=SC2086 # The value is one word, or a list of words.
  rm -rf $data.new
  password=$(printf %s "$MYSQL_PWD" | sed "s/[\\\\']/\\\\&/g")
  cat > /tmp/app.sql <<EOF
flush privileges;
create database app;
create user app identified by '$password';
grant all on app.* to app;
EOF
  # shellcheck disable=SC2086 # The value is one word, or a list of words.
  mariadb-install-db --datadir=$data.new --auth-root-socket-user=mysql --skip-test-db --extra-file=/tmp/app.sql
  # shellcheck disable=SC2086 # The value is one word, or a list of words.
  mv $data.new $data
fi
# shellcheck disable=SC2086 # The value is one word, or a list of words.
if [ -d $data ]; then exit 0; fi
# Without a cluster to copy from, its server would only fail, and count as a member.
until mariadb --host="${CLIENT_SERVICE:=galera-client}" --user=app --connect-timeout=3 --execute='select 1'; do sleep 1; done
# shellcheck disable=SC2086 # The value is one word, or a list of words.
mkdir $data
