# How the cluster tests write to this database and read from it. engines/README.md explains the functions.
ask() { PGPASSWORD=change-me PGCONNECT_TIMEOUT=2 timeout 5 psql -h "${HOST:-postgres-primary}" -U postgres -qc "$1"; }
put() {
  ask "insert into written values ($1) on conflict do nothing" || { ask 'create table if not exists written (n bigint primary key)'; false; }
}
numbers() { psql -XAtqc 'select n from written'; }
members() {
  psql -h postgres-primary -XAtqc "select application_name from pg_stat_replication where state = 'streaming' union select current_setting('cluster_name')"
}
accepts_writes() { [ "$(psql -XAtqc 'show transaction_read_only')" = off ]; }
