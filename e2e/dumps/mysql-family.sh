# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# What the tests of MySQL and MariaDB have in common. They set `client`, and have the function `start_new`.
policies=(mysql-basic mysql galera-basic galera)
socket=--socket=/run/mysqld/mysqld.sock

sql() { in_pod "$1" sh -c 'MYSQL_PWD=$MYSQL_ROOT_PASSWORD "$@"' sh "$client" "$socket" -uroot -BN --default-character-set=utf8mb4 "${@:2}"; }

# Like a chart, it creates a user, a database and an empty table.
install() {
  new_pod "$1" "MYSQL_ROOT_PASSWORD=$2"
  in_pod "$1" tee /tmp/init.sql > /dev/null <<SQL
set sql_log_bin = 0;
alter user root@localhost identified by '$2';
create user app identified by '$2';
create database shop;
create table shop.orders (id serial, item text, picture blob) charset utf8mb4;
SQL
  start_new "$1" --datadir=/data/db "$socket" --port="${port_of[$1]}" --server-id="${port_of[$1]}" --log-bin=log --init-file=/tmp/init.sql
  eventually sql "$1" -e 'select 1'
}

fill() {
  sql "$1" shop <<'SQL'
insert into orders (item, picture) with recursive r (n) as (select 1 union all select n + 1 from r where n < 200)
  select concat('größer 🐘 \\ \' ', md5(a.n * b.n)), unhex(sha1(a.n + b.n)) from r a, r b;
create database `-an ``odd`;
create table `-an ``odd`.`it's` (n int primary key);
insert into `-an ``odd`.`it's` values (7);
create definer = app view latest as select max(id) id from orders;
create procedure count_orders() select count(*) from orders;
create trigger trimmed before insert on orders for each row set new.item = trim(new.item);
create role reports;
create user reader identified by 'reads';
grant select on orders to reports;
grant reports to reader;
grant all on shop.* to app;
create table dropped (n int primary key);
grant select on dropped to reader;
drop table dropped;
SQL
  sql "$1" -e "$set_default_role"
}

content() {
  sql "$1" shop <<'SQL'
select sum(crc32(concat(id, hex(item), hex(picture)))) from orders;
select * from latest, `-an ``odd`.`it's`;
call count_orders();
select trigger_name from information_schema.triggers where trigger_schema = 'shop';
SQL
}

reads_as() { in_pod restored "MYSQL_PWD=$2" "$client" "$socket" "-u$1" -e 'select 1 from shop.orders limit 1' > /dev/null; }

check_accounts() {
  reads_as app new-secret
  reads_as reader reads
}
