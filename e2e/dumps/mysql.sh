# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
. "$here/mysql-family.sh"
engine=mysql image=mysql-8.4 client=mysql set_default_role='set default role reports to reader'

# The dump is loaded into a member of a replication group.
start_new() {
  in_pod "$1" mysqld --initialize-insecure --datadir=/data/db >> "$1.log" 2>&1
  serve "$1" mysqld "${@:2}" --mysqlx=OFF --gtid-mode=ON --enforce-gtid-consistency --report-host=127.0.0.1
  [ "$1" = restored ] || return 0
  eventually sql "$1" -e 'select 1'
  sql "$1" -e "install plugin group_replication soname 'group_replication.so';
    set global group_replication_group_name = uuid(), global group_replication_local_address = '127.0.0.1:6999',
      global group_replication_bootstrap_group = on;
    start group_replication"
  eventually sql "$1" -e 'create database if not exists shop'
}

more_checks() {
  check_accounts
  task restored dump > /dev/null
  sql restored -e 'stop group_replication'
  eventually declines restored
}
