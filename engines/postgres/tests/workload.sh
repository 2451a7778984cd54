# How the cluster tests write to this database and read from it. engines/README.md explains the functions.
# The clients have a role of their own, so that a test can change the superuser's password.
ask() { PGPASSWORD=$2 PGCONNECT_TIMEOUT=2 timeout 5 psql -h "${HOST:-postgres-primary}" -U "$1" -d postgres -qc "$3"; }
put() {
  ask client client "insert into written values ($1) on conflict do nothing" && return
  ask postgres change-me "create role client login password 'client'; create table written (n bigint primary key); grant all on written to client"
  false
}
numbers() { psql -XAtqc 'select n from written'; }
members() {
  psql -h postgres-primary -XAtqc "select application_name from pg_stat_replication where state = 'streaming' union select current_setting('cluster_name')"
}
accepts_writes() { [ "$(psql -XAtqc 'show transaction_read_only')" = off ]; }
fill() { psql -h postgres-primary -qc "drop table if exists filler; create table filler as select repeat('x', 500) from generate_series(1, 100000)"; }
connect() { PGPASSWORD=client PGCONNECT_TIMEOUT=2 exec psql -h postgres-primary -U client -d postgres -XAtq; }
# Some drivers begin each transaction with READ WRITE, which overrides default_transaction_read_only.
statement() {
  printf '%s\n' "begin read write \\; insert into written values ($1) on conflict do nothing \\; commit;" '\if :ERROR' 'rollback;' '\echo failed' '\else' "\\echo $1" '\endif'
}
