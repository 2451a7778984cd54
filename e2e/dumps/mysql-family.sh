# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# What the tests of MySQL and MariaDB have in common. They set `client` and `product`, and have the functions `initialize`, `start` and `follow`.
policies=(mysql-basic mysql galera-basic galera)
socket=--socket=/run/mysqld/mysqld.sock
fixtures=$here/mysql-family
# The tests have no network, so this is fetched when run.sh first reads this file.
applications=$("$fixtures/applications.sh")
. "$here/mysql-family/checks.sh"
. "$here/mysql-family/inspection.sh"
. "$here/mysql-family/repairs.sh"

sql() { in_pod "$1" sh -c 'MYSQL_PWD=$MYSQL_ROOT_PASSWORD "$@"' sh "$client" "$socket" -uroot -BN --comments --default-character-set=utf8mb4 "${@:2}"; }

# Like a chart, it creates users, a database and an empty table. All servers start from a copy of the first one's system tables.
install() {
  # An earlier pod may have had this name.
  rm -f "$1.started"
  new_pod "$1" "MYSQL_ROOT_PASSWORD=$2"
  local volume=/proc/${pid_of[$1]}/root$PWD/image/data
  if [ -e system-tables.tar ]; then
    tar -xC "$volume" < system-tables.tar
  else
    initialize "$1" >> "$1.log" 2>&1
    in_pod "$1" rm -f /data/db/auto.cnf
    tar -cC "$volume" db > system-tables.tar
  fi
  in_pod "$1" tee /tmp/init.sql > /dev/null <<SQL
set sql_log_bin = 0;
alter user root@localhost identified by '$2';
drop user if exists root@'127.0.0.1', root@'::1';
create user root identified by '$2', app identified by '$2', secure identified by '$2';
grant all on *.* to root with grant option;
create database shop;
grant all on shop.* to app;
create table shop.orders (id serial primary key, item text, picture longblob) charset utf8mb4;
SQL
  start "$1" --datadir=/data/db "$socket" --port="${port_of[$1]}" --server-id="${port_of[$1]}" --log-bin=log --init-file=/tmp/init.sql \
    --skip-name-resolve --event-scheduler=ON "${@:3}"
  eventually sql "$1" -e 'select 1'
}

fill() {
  sql "$1" -e 'revoke all on shop.* from app'
  cat "$fixtures/features.sql" "$fixtures/features-$product.sql" | sql "$1"
}

# MariaDB shows the password in the grants, and their columns in any order.
content() {
  sql "$1" < "$fixtures/content.sql" > catalogue
  { grep -v '^/\* next' catalogue; grep '^/\* next' catalogue | sed 's/\\\\/\\/g' | sql "$1"; } |
    sed "s/ IDENTIFIED BY PASSWORD '[^']*'//; /^GRANT/ s/ ([^)]*)//g" | LC_ALL=C sort
}

# CHECKS selects some of them.
more_checks() {
  local check
  install copy new-secret
  for check in ${CHECKS:-accounts_work group_member exact_copy digests one_database released_dump replacement late_writer refusals limited_login omissions replica $product \
    position copy_source renames blocking select_limit options temporary_server monitor shortages identity passwords stored_passwords certificate ${product}_upgrade}; do
    "check_$check"
    echo "ok: ${check//_/ }, after $SECONDS s"
  done
}
