# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
engine=postgres image=postgres policies=(postgres-basic postgres)

sql() { in_pod "$1" sh -c 'PGPASSWORD=$POSTGRES_PASSWORD psql -XAtqw -v ON_ERROR_STOP=1 -h /tmp -U postgres "$@"' sh -p "${port_of[$1]}" "${@:2}"; }
prepare() { new_pod "$1" "POSTGRES_PASSWORD=$2" PGDATA=/data/pg PATH=/bin:/usr/lib/postgresql/15/bin; }

start() {
  serve "$1" postgres -p "${port_of[$1]}" -k /tmp -h 127.0.0.1 "${@:2}"
  eventually sql "$1" -c 'select 1'
}

# Like a chart, it creates a user, a database and empty tables.
install() {
  prepare "$@"
  in_pod "$1" sh -c 'echo "$POSTGRES_PASSWORD" > /tmp/password; initdb --auth=scram-sha-256 --pwfile=/tmp/password -E UTF8' >> "$1.log" 2>&1
  start "$1"
  sql "$1" <<SQL
create role app login password '$2';
create database shop owner app;
create table notes (t text);
\c shop
create table orders (id serial primary key, item text, picture bytea);
SQL
}

fill() {
  sql "$1" <<'SQL'
insert into notes values ('CREATE ROLE app;'), ('-- database shop'), (E'\\.\nsize: größer');
create role "report's reader" login password 'reads';
create database "it's = ""odd""";
\c shop
insert into orders (item, picture) select md5(n::text), sha256(n::text::bytea) from generate_series(1, 100000) n;
create table "user's %s" as select generate_series(1, 1000) n;
grant select on orders to app, "report's reader";
SQL
}

content() {
  sql "$1" -c 'table notes' -c 'select datname, datdba::regrole from pg_database order by 1'
  sql "$1" -d shop -c "select md5(string_agg(o::text, '' order by id)) from orders o" -c 'select last_value from orders_id_seq' -c '\d orders'
}

reads_as() { in_pod restored "PGPASSWORD=$2" psql -Xw -h /tmp -p "${port_of[restored]}" -U "$1" -c 'table orders limit 1' shop > /dev/null; }
answers_true() { [ "$(sql "$1" -c "$2")" = t ]; }

# The primary removes rows while the standby's dump waits for its reader.
vacuum_while_reading() {
  head -c 1000000 > /dev/null
  eventually answers_true original 'select backend_xmin is not null from pg_stat_replication'
  sql original -d shop -c 'delete from orders where id < 50000' -c 'vacuum (truncate off) orders' -c 'create table later ()'
  eventually sql standby -d shop -c 'table later'
  cat > /dev/null
}

more_checks() {
  reads_as app new-secret
  reads_as "report's reader" reads

  prepare standby old-secret
  in_pod standby PGPASSWORD=old-secret pg_basebackup -h 127.0.0.1 -p "${port_of[original]}" -D /data/pg -R -c fast
  start standby -c max_standby_streaming_delay=0 -c wal_receiver_status_interval=1
  eventually task standby dump
  task standby dump | vacuum_while_reading
  eventually answers_true standby "select current_setting('hot_standby_feedback') = 'off'"
  task standby verify > /dev/null
  fails_with 'is a standby' task standby load < saved
  stop_pod original
  eventually declines standby

  file=$(sql restored -d shop -c "select pg_relation_filepath('orders')")
  in_pod restored pg_ctl stop > /dev/null
  in_pod restored sh -c "yes | dd of=/data/pg/$file bs=1024 seek=80 count=8 conv=notrunc" 2> /dev/null
  start restored
  fails_with 'is damaged' task restored verify
}
