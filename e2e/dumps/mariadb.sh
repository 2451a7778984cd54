# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
. "$here/mysql-family.sh"
engine=galera image=mariadb client=mariadb set_default_role='set default role reports for reader'

# The dump is loaded into a member of a Galera cluster.
start_new() {
  in_pod "$1" mariadb-install-db --datadir=/data/db --auth-root-socket-user=mysql --skip-test-db --skip-name-resolve >> "$1.log" 2>&1
  [ "$1" != restored ] || set -- "$@" --wsrep-on --wsrep-provider=/usr/lib/galera/libgalera_smm.so --wsrep-cluster-address=gcomm:// \
    --wsrep-node-address=127.0.0.1 --binlog-format=row
  serve "$1" mariadbd "${@:2}"
}

more_checks() {
  check_accounts
  # The full policy for Galera has no password of root.
  printf '%s\n' MYSQL_ROOT_PASSWORD= MYSQL_PWD=another >> restored.env
  task restored dump > second-dump
  grep -q 'CREATE USER IF NOT EXISTS `reader`' second-dump

  install replica old-secret
  sql original -e 'grant replication slave on *.* to app'
  sql replica -e "change master to master_host = '127.0.0.1', master_port = ${port_of[original]}, master_user = 'app', master_password = 'old-secret';
    start slave"
  eventually task replica dump
  fails_with 'is a replica' task replica load < saved
  sql replica -e 'stop slave'
  eventually declines replica

  sql original shop -e 'create table old engine = MyISAM select * from orders; flush tables'
  in_pod original truncate -s 1000 /data/db/shop/old.MYD
  fails_with 'is damaged' task original verify
}
