# How the cluster tests write to this database and read from it. engines/README.md explains the functions.
ask() { timeout 5 mariadb -h galera-client -u app -pchange-me --connect-timeout=2 app -e "$1"; }
put() { ask "replace into written values ($1)" || { ask 'create table if not exists written (n bigint primary key)'; false; }; }
# As of the last write that any member has acknowledged.
numbers() { mariadb -sN app -e 'set wsrep_sync_wait = 1; select n from written'; }
members() { mariadb -sN mysql -e 'select node_name from wsrep_cluster_members'; }
# Each row has a little more than 1 MB.
fill() {
  { echo 'create table if not exists filler (id serial primary key, content longblob);'
    yes 'insert into filler (content) values (repeat(uuid(), 30000));' | head -n 50
  } | timeout 60 mariadb app
}
