# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# The checks of a dump's position in the binary log, of the tasks purge-binary-logs and copy-source, and of the options that inspect reports.

purge_in() { run_basic "$1" purge.sh tasks.purge-binary-logs; }
copy_source_in() { run_basic "$1" copy-source.sh tasks.copy-source; }
log_position_of() { sql "$1" -e 'show binary log status' 2> /dev/null || sql "$1" -e 'show master status'; }
rows_of() { sql "$1" -e 'select count(*), sum(crc32(item)) from shop.orders'; }
has_rows_of() { [ "$(rows_of "$1")" = "$(rows_of "$2")" ]; }
has_gap() { sql "$1" -e 'show replica status' | grep -q 1236; }

# link REPLICA SOURCE USES_GTIDS [PASSWORD] stores the login, as charts do.
link() {
  if [ "$product" = mariadb ]; then
    sql "$1" -e "change master to master_host = '127.0.0.1', master_port = ${port_of[$2]}, master_user = 'root', master_password = '${4:-new-secret}',
      master_use_gtid = $([ "$3" = 1 ] && echo slave_pos || echo no)"
  else
    sql "$1" -e "change replication source to source_host = '127.0.0.1', source_port = ${port_of[$2]}, source_user = 'root',
      source_password = '${4:-new-secret}', source_ssl = 1, source_auto_position = $3"
  fi
  sql "$1" -e 'start replica'
}

# MariaDB cannot read its binary log beyond an event that is larger than max_allowed_packet. `packet_limit` gets the earlier value.
write_unreadable_event() {
  packet_limit=$(sql leader -e 'select @@max_allowed_packet')
  sql leader -e "create table shop.wide (a longblob); insert into shop.wide values ('')"
  sql leader -e "set binlog_format = row; update shop.wide set a = repeat('a', 5e6); drop table shop.wide; set global max_allowed_packet = 1048576"
}

check_position() {
  local file offset
  install leader new-secret
  sql leader -e "insert into shop.orders (item) values ('first')"
  read -r file offset _ < <(log_position_of leader)
  task leader dump > positioned
  grep -qE "^-- .*$file.*[= ]$offset\\b" positioned || die "the dump should have the position $file $offset: $(grep -ai -e position -e master positioned)"
  with GUARDIAN_REPLACE=true -- task leader load < positioned
  expect leader 'select item from shop.orders' first

  write_unreadable_event
  read -r file offset _ < <(log_position_of leader)
  task leader dump > positioned
  grep -qE "^-- .*$file.*[= ]$offset\\b" positioned || die "the dump should have the position $file $offset behind a large event"
  sql leader -e "set global max_allowed_packet = $packet_limit"
}

# A dump that ends early is no copy, also in a shell that ignores `set -e` in a condition. Nothing is backed up from such a replica.
check_failed_copy() {
  local program
  program=$(in_pod follower sh -c 'command -v mariadb-dump || command -v mysqldump')
  in_pod follower mkdir -p /tmp/failing
  printf '#!/bin/sh\n%s "$@" || exit\ncase $* in *--protocol=tcp*) exit 2;; esac\n' "$program" | put_file follower "/tmp/failing/${program##*/}"
  in_pod follower chmod +x "/tmp/failing/${program##*/}"
  refuses_with 'The copy has failed' run_basic follower copy-source.sh tasks.copy-source PATH=/tmp/failing:/usr/bin:/bin
  fails_with 'is incomplete' with GUARDIAN_AS_IT_IS=true -- task follower dump
}

# dump_around STATEMENTS runs them while a dump of the leader is held up in its first database.
dump_around() {
  task leader dump | { head -c 1000000 > /dev/null && sql leader -e "$1" && cat > /dev/null; }
}

check_renames() {
  sql leader -e "create database archive; create table archive.big (body mediumtext); insert into archive.big values (repeat('x', 3e6)), (repeat('y', 3e6));
    create table shop.next like shop.orders"
  fails_with 'renamed during the dump.*shop/next to shop/orders' dump_around 'rename table shop.orders to shop.former, shop.next to shop.orders, shop.former to shop.next'
  # mysqldump notices this by itself if it has listed the tables already.
  fails_with 'shop/next to archive/next|next. doesn.t exist' dump_around 'rename table shop.next to archive.next'
  dump_around 'delete from shop.orders'
  sql leader -e 'drop database archive'
}

alter_during_dump() {
  with DUMP_MAY_BLOCK=1 -- task leader dump |
    { head -c 1000000 > /dev/null && sql leader -e 'set lock_wait_timeout = 60; alter table archive.big add extra int' && cat > /dev/null; }
}

check_blocking() {
  sql leader -e "create database archive; create table archive.big (body mediumtext); insert into archive.big values (repeat('x', 3e6))"
  for _ in 1 2 3; do sql leader -e 'insert into archive.big select * from archive.big'; done
  fails_with 'alter table has waited for its lock on the table big for 1 s.*DUMP_MAY_BLOCK' alter_during_dump
  sql leader -e 'select count(extra) from archive.big; drop database archive' > /dev/null
}

check_select_limit() {
  sql leader shop -e "create table limited (note text); insert into limited values ('row'), ('row')"
  for _ in {1..9}; do sql leader shop -e 'insert into limited select * from limited'; done
  sql leader shop -e "insert into limited values ('the last row'); set global sql_select_limit = 500"
  task leader dump > limited
  grep -aq 'the last row' limited || die 'sql_select_limit has cut off the dump'
  sql leader shop -e 'set global sql_select_limit = 18446744073709551615; drop table limited'
}

# Each of these would lose rows, or make a wrong replica.
check_refused_copies() {
  sql leader -e 'create table shop.counters (n int) engine = MyISAM'
  refuses_with 'no transactions.*counters' copy_source_in follower
  sql leader -e 'drop table shop.counters'
  sql follower -e "insert into shop.orders (item) values ('written on the replica')"
  if [ "$product" = mysql ]; then
    refuses_with 'written on follower itself' copy_source_in follower
    sql follower -e 'reset binary logs and gtids' 2> /dev/null || sql follower -e 'reset master'
  fi
}

check_copy_source() {
  local uses_gtids
  install follower new-secret --read-only
  for uses_gtids in 0 1; do
    link follower leader $uses_gtids
    if [ $uses_gtids = 0 ]; then eventually has_rows_of follower leader; fi
    sql follower -e 'stop replica'
    sql leader shop -e "insert into orders (item) values ('missed'); create user late$uses_gtids; grant select on orders to late$uses_gtids;
      create event tick$uses_gtids on schedule every 1 day starts now() + interval 1 day do insert into orders (item) values ('tick')"
    sql follower -e "set sql_log_bin = 0; create user late$uses_gtids identified by 'outdated', dismissed"
    eventually eval 'purge_in leader | grep "left: 1\."'
    sql follower -e 'start replica'
    eventually has_gap follower
    inspect_in follower > /dev/null
    prints 'copy-source --pod follower' later inspect_in follower

    sql follower -e 'set sql_log_bin = 0; create table shop.only_here (n int)'
    refuses_with 'has these tables: `shop`.`only_here`' copy_source_in follower
    sql follower -e 'set sql_log_bin = 0; drop table shop.only_here'
    check_refused_copies
    check_failed_copy
    write_unreadable_event
    prints 'replicates again' copy_source_in follower
    expect follower "select count(*) from mysql.user where user = 'dismissed' or user like 'late%' and authentication_string <> ''" 0
    [ "$product" = mysql ] || in_pod follower sh -c "grep -q 'written on the replica' /data/db/before-copy-source-*.sql"
    sql leader -e "set global max_allowed_packet = $packet_limit"
    sql leader -e "insert into shop.orders (item) values ('afterwards'); revoke select on shop.orders from late$uses_gtids"
    eventually has_rows_of follower leader
    expect follower "select count(*), sum(status = 'ENABLED') from information_schema.events" "$((uses_gtids + 1))"$'\t0'
    expect follower 'select @@event_scheduler' ON
    task follower dump > positioned
    grep -q '^-- Position in the binary log of the primary: file log\.' positioned
    sql follower -e 'stop replica'
  done

  sql leader -e 'reset binary logs and gtids' 2> /dev/null || sql leader -e 'reset master'
  # MariaDB notices the loss only at its first new transaction.
  sql leader -e 'create database anew'
  sql follower -e 'start replica'
  eventually has_gap follower
  prints 'may have newer rows' later inspect_in follower
  refuses_with 'may have the only copy' copy_source_in follower
  stop_pod follower
}

check_options() {
  if [ "$product" = mysql ]; then
    printf '[client]\nssl\n[mysqld]\n# old\nskip-host-cache\n!includedir /data/conf\n' | put_file leader /data/my.cnf
    in_pod leader mkdir /data/conf
    printf '[mysqld]\n  expire_logs_days=3\nloose-old = 1' | put_file leader /data/conf/own.cnf
    serve leader sh -c 'sleep 60; :' --defaults-extra-file=/data/my.cnf
    eventually eval "inspect_in leader | grep -x 'options: skip-host-cache expire_logs_days loose-old'"
  fi
  stop_pod leader
}
