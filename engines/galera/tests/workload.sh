# For e2e/tests/cluster/engines.rs, which explains the row and the functions.
# Members copy all data whenever they join, which takes long. The other losses include those that are left out.
# row: "mariadb:10", ByItself, without [AllDeleted, VolumesLost(&[2])], copied
ask() { timeout 5 mariadb -h galera-client -u app -pchange-me --connect-timeout=2 app -e "$1"; }
put() { ask "replace into written values ($1)" || { ask 'create table if not exists written (n bigint primary key)'; false; }; }
# As of the last write that any member has acknowledged.
numbers() { mariadb -sN app -e 'set wsrep_sync_wait = 1; select n from written'; }
members() { mariadb -sN mysql -e 'select node_name from wsrep_cluster_members'; }
