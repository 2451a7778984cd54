# shellcheck shell=bash disable=SC2154 # run.sh sets the variables.
# MySQL beside mysqldump and mysql.
client() { in_pod env MYSQL_PWD=change-me "$@" --user=root --host=127.0.0.1; }

fill_rows() {
  local part words=''
  for part in $(seq 18); do words+=", md5(concat(n, '.$part'))"; done
  {
    echo "set sql_log_bin = 0, cte_max_recursion_depth = 50000; create database shop; use shop;
      create temporary table seed with recursive numbers (n) as (select 1 union all select n + 1 from numbers where n < 50000)
        select n, concat_ws(' and some other words '$words) note from numbers;"
    for part in $(seq $((megabytes / 50))); do
      echo "create table t$part (n int primary key, part int, note text) select n, $part part, note from seed;"
    done
  } | client mysql
}

fill_tables() {
  {
    echo 'set sql_log_bin = 0; create database shop; use shop;'
    seq "$tables" | sed 's/.*/create table t& (n int primary key, note text) select 1 n, md5(&) note;/'
  } | client mysql
}

own_dump() { client mysqldump --single-transaction --set-gtid-purged=OFF --routines --events --databases shop > "$work/dump" < /dev/null; }

own_load() { client mysql < "$work/dump"; }
