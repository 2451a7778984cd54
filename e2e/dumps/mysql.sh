# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
. "$here/mysql-family.sh"
engine=mysql image=mysql-8.4 client=mysql product=mysql stop_replica='stop replica'

initialize() { in_pod "$1" mysqld --initialize-insecure --datadir=/data/db --innodb-redo-log-capacity=32M; }

# The dump is loaded into a member of a replication group.
start() {
  serve "$1" mysqld "${@:2}" --mysqlx=OFF --gtid-mode=ON --enforce-gtid-consistency --report-host=127.0.0.1
  [ "$1" = restored ] || return 0
  eventually sql "$1" -e 'select 1'
  sql "$1" -e "install plugin group_replication soname 'group_replication.so';
    set global group_replication_group_name = uuid(), global group_replication_local_address = '127.0.0.1:6999',
      global group_replication_bootstrap_group = on;
    start group_replication"
  eventually sql "$1" -e 'create database if not exists shop'
}

# follow REPLICA SOURCE
follow() {
  sql "$1" -e "change replication source to source_host = '127.0.0.1', source_port = ${port_of[$2]}, source_ssl = 1, source_auto_position = 1;
    start replica user = 'root' password = 'new-secret'"
}

check_group_member() {
  task restored dump > second-dump
  was_silent
  with GUARDIAN_REPLACE=true -- task restored load < second-dump
  content restored | diff - expected
  diff <(sql original -e 'show create user owner') <(sql restored -e 'show create user owner')
  sql restored -e 'stop group_replication'
  eventually declines restored
  stop_pod restored
}

check_mysql() {
  reset_copy
  sql copy shop -e "set persist max_connections = 77, persist partial_revokes = on; create user wide; grant select on *.* to wide; revoke select on shop.* from wide;
    create tablespace own; create table placed (n int primary key) tablespace own; insert into placed values (1);
    create table parted (n int primary key) partition by hash (n) (partition one tablespace innodb_file_per_table);
    create database frozen; alter database frozen read only = 1"
  task copy dump > settings
  has_said 'lacks the setting max_connections'
  has_said 'lacks the tablespace own'
  has_said 'READ ONLY of the database frozen'
  sql copy -e 'alter database frozen read only = 0'
  reset_copy
  sql copy -e 'drop tablespace own; reset persist; set global partial_revokes = off'
  task copy load < settings
  expect copy 'select * from shop.placed' 1
  sql copy -e 'show grants for wide' | grep -q '^REVOKE SELECT ON `shop`'
}
