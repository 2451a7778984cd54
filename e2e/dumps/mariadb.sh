# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
. "$here/mysql-family.sh"
engine=galera image=mariadb client=mariadb product=mariadb stop_replica='stop slave'

initialize() { in_pod "$1" mariadb-install-db --datadir=/data/db --auth-root-socket-user=mysql --skip-test-db --skip-name-resolve --innodb-log-file-size=16M; }

# The dump is loaded into a member of a Galera cluster.
start() {
  [ "$1" != restored ] || set -- "$@" --wsrep-on --wsrep-provider=/usr/lib/galera/libgalera_smm.so --wsrep-cluster-address=gcomm:// \
    --wsrep-node-address=127.0.0.1 --binlog-format=row
  serve "$1" mariadbd "${@:2}"
}

# follow REPLICA SOURCE
follow() {
  sql "$1" -e "change master to master_host = '127.0.0.1', master_port = ${port_of[$2]}, master_user = 'root', master_password = 'new-secret'; start slave"
}

check_group_member() {
  # The full policy for Galera has no password of root.
  with MYSQL_ROOT_PASSWORD= MYSQL_PWD=another -- task restored dump > second-dump
  was_silent
  grep -q 'CREATE USER IF NOT EXISTS `reader`' second-dump
  with GUARDIAN_REPLACE=true -- task restored load < second-dump
  content restored | diff - expected
  sql restored -e "show create user owner" | grep -q 'INTERVAL 3000 DAY'
  stop_pod restored
}

check_mariadb() {
  reset_copy
  sql copy shop -e 'create table audited (n int) with system versioning; insert into audited values (1); delete from audited'
  fails_with 'already has data \(table `shop`.`audited`' task copy load < saved
  sql copy shop -e 'drop table audited; create sequence numbers; do nextval(numbers)'
  fails_with 'already has data \(sequence `shop`.`numbers`' task copy load < saved

  sql copy shop -e 'create table precise (n int, since bigint unsigned as row start, until bigint unsigned as row end, period for system_time (since, until))
    with system versioning; insert into precise (n) values (1); update precise set n = 2'
  task copy dump > precise
  has_said 'lacks the history of the table `shop`.`precise`'
  fails_with 'history of `shop`.`precise`' with GUARDIAN_REPLACE=true -- task copy load < saved
  reset_copy
  sql copy -e 'create sequence shop.numbers'
  task copy load < precise
  expect copy 'select n, nextval(shop.numbers) > 1 from shop.precise' $'2\t1'

  sql original shop -e 'create table old engine = MyISAM select * from orders; flush tables'
  in_pod original truncate -s 1000 /data/db/shop/old.MYD
  fails_with 'is damaged' task original verify
  fails_with 'old' task original dump
}
