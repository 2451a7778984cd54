# How the cluster tests write to this database and read from it. engines/README.md explains the functions.
ask() { MYSQL_PWD=change-me timeout 5 mysql -h mysql-primary -u app --connect-timeout=2 app -e "$1"; }
put() { ask "replace into written values ($1, rand())" || { ask 'create table if not exists written (n bigint primary key, x double)'; false; }; }
here() { MYSQL_PWD=$MYSQL_ROOT_PASSWORD mysql -h 127.0.0.1 -u root -sN -e "$1"; }
# As of the last write that the group has acknowledged.
numbers() { here "set group_replication_consistency = 'BEFORE'; select n from app.written"; }
members() { here "select substring_index(member_host, '.', 1) from performance_schema.replication_group_members where member_state = 'ONLINE'"; }
accepts_writes() { [ "$(here 'select @@super_read_only')" = 0 ]; }
# Each row has a little more than 1 MB.
fill() {
  { echo 'create table if not exists filler (id serial primary key, content longblob);'
    yes 'insert into filler (content) values (repeat(uuid(), 30000));' | head -n 50
  } | MYSQL_PWD=change-me timeout 60 mysql -h mysql-primary -u app --connect-timeout=2 app
}
