# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# The checks for both MySQL and MariaDB. They run in the order of this file. `saved` is the dump of `original`, and `expected` its content.

# with VARIABLE=VALUE... -- COMMAND POD ARGUMENT... gives the pod further variables for one command.
with() {
  local variables=() status=0
  while [ "$1" != -- ]; do variables+=("$1"); shift; done
  cp "$3.env" "$3.own-env"
  printf '%s\n' "${variables[@]}" >> "$3.env"
  "${@:2}" || status=$?
  mv "$3.own-env" "$3.env"
  return $status
}

# answers POD QUERY ANSWER
answers() { [ "$(sql "$1" -e "$2")" = "$3" ]; }
expect() { answers "$@" || die "$1 should have answered '$3' to: $2, but said: $(sql "$1" -e "$2")"; }
has_said() { grep -qE -e "$1" task.stderr || die "the task should have said '$1', but said: $(cat task.stderr)"; }
was_silent() { [ ! -s task.stderr ] || die "the task should have been silent, but said: $(cat task.stderr)"; }
reads_as() { in_pod "$1" "MYSQL_PWD=$3" "$client" "$socket" "-u$2" -e 'select 1 from shop.orders limit 1' > /dev/null; }

# open_session POD STATEMENTS leaves a session of the application open after these statements, until end_session.
open_session() {
  rm -f session.in session.out
  mkfifo session.in
  in_pod "$1" MYSQL_PWD=new-secret "$client" "$socket" -uapp -BN --unbuffered --skip-reconnect shop < session.in > session.out 2>&1 &
  session_pid=$!
  exec {session}> session.in
  echo "$2; select 'is open';" >&$session
  eventually grep -q 'is open' session.out
}
end_session() {
  exec {session}>&-
  wait "$session_pid" || true
}

# take_inventory POD writes what the proof compares to the file POD.objects.
take_inventory() {
  task "$1" inventory > listing
  was_silent
  awk -F '\t' '!($1 == "version" && NF == 2 || $1 == "database" && NF == 4 && $3 ~ /^[0-9]+$/ || $1 == "object" && NF == 4) { print; exit 1 }' listing
  awk -F '\t' '$1 == "object" { print } $1 == "database" { print $2 }' listing | LC_ALL=C sort > "$1.objects"
}

# has_inventory_of ORIGINAL COPY
has_inventory_of() {
  take_inventory "$1"
  take_inventory "$2"
  if LC_ALL=C comm -23 "$1.objects" "$2.objects" | grep .; then die "$2 lacks these objects of $1"; fi
}

# Makes the pod `copy` like a new installation.
reset_copy() {
  sql copy -r <<'SQL' | sql copy
select 'set foreign_key_checks = 0;';
select concat('drop database `', replace(schema_name, '`', '``'), '`;') from information_schema.schemata
  where cast(schema_name as binary) not in ('mysql', 'sys', 'information_schema', 'performance_schema');
select if(host = '', concat('drop role ', user, ';'), concat('drop user ', quote(user), '@', quote(host), ';')) from mysql.user
  where user not regexp '^(root|mysql|mariadb|PUBLIC)';
SQL
  in_pod copy grep -E "^(create|grant)" /tmp/init.sql | sed "s/user root identified by '[^']*',/user/" | sql copy
  in_pod copy rm -f /guardian/load-is-incomplete
}

check_accounts_work() {
  reads_as restored app new-secret
  reads_as restored reader reads
  has_inventory_of original restored
  local object
  for object in $'shop\tenabled event\tnightly' $'shop\tindex\ttypes.prefix' $'SYS\ttable\tgröße 1' $'\tdefault role\tauditors OF app@%' \
    $'\tgrant\t(`amount`) ON `shop`.`types` TO reader@%' $'\tgrant\tON *.* TO owner@%'; do
    grep -qxF "object	$object" original.objects || die "the inventory lacks $object"
  done
}

# Other projects' databases, a value that is longer than max_allowed_packet in the dump, and a server whose defaults differ from the original's.
check_exact_copy() {
  local file database
  for file in "$applications"/*.sql; do
    database=$(basename "$file" .sql)
    sql original -e "create database $database character set $([ "$database" = icinga ] && echo latin1 || echo 'utf8mb4 collate utf8mb4_bin')"
    sql original --init-command="set sql_mode = '', default_storage_engine = InnoDB" --default-character-set="$([ "$database" = world ] && echo latin1 || echo utf8mb4)" \
      "$database" < "$file" > /dev/null
  done
  sql original -e 'create database django'
  PORT=${port_of[original]} PASSWORD=old-secret PYTHONPATH=$applications/python:$fixtures /usr/bin/python3 -B -m django migrate --settings=django_settings > django.log
  sql original -e "create database large; create table large.files (content longblob);
    insert into large.files values (repeat(unhex(left(sha2(1, 256), 40)), @@max_allowed_packet div 32))"
  sql original --binary-mode <<< $'create procedure large.carriage_return() select \'a\r\nb\''
  content original > everything.expected
  task original dump > everything

  local settings='select @@global.max_allowed_packet, @@log_bin_trust_function_creators' before
  before=$(sql copy -e "$settings")
  sql copy -e "set global sql_mode = 'ANSI,NO_BACKSLASH_ESCAPES', global autocommit = 0, global sql_select_limit = 1 /*!80013 , global sql_require_primary_key = on */"
  task copy load < everything
  task copy verify
  sql copy -e 'set global sql_mode = default, global autocommit = 1, global sql_select_limit = default /*!80013 , global sql_require_primary_key = off */'
  expect copy "$settings" "$before"
  content copy | diff - everything.expected
  has_inventory_of original copy
  for database in "$applications"/*.sql django large; do sql original -e "drop database $(basename "$database" .sql)"; done
  task original dump > /dev/null
  was_silent
}

check_one_database() {
  reset_copy
  sql copy -e 'create database other; create table other.kept (n int primary key); insert into other.kept values (1)'
  content copy > before
  local name
  for name in missing sho% "x'; drop database other; -- \\" mysql SHOP; do
    fails_with 'has no database.*Nothing was changed' with "GUARDIAN_DATABASE=$name" GUARDIAN_REPLACE=true -- task copy load < saved
  done
  content copy | diff - before

  with 'GUARDIAN_DATABASE=-an `odd' -- task copy load < saved
  expect copy 'select * from `-an ``odd`.`it'\''s`' 7
  expect copy 'select event_name from information_schema.events' 'once more'
  expect copy "select user from mysql.user where user in ('auditors', 'reader', 'owner')" auditors
  expect copy 'select count(*) from shop.orders' 0

  with GUARDIAN_DATABASE=shop -- task copy load < saved
  diff <(content copy | grep ^shop) <(grep ^shop expected)
  reads_as copy reader reads
  expect copy "select count(*) from mysql.user where user = 'it''s' or max_user_connections > 0" 0
  fails_with 'already has data \(table `shop`' with GUARDIAN_DATABASE=shop -- task copy load < saved
  sql copy -e 'delete from shop.orders; create table shop.newer (n int primary key)'
  with GUARDIAN_DATABASE=shop GUARDIAN_REPLACE=true -- task copy load < saved
  diff <(content copy | grep ^shop) <(grep ^shop expected)
  expect copy 'select * from other.kept, shop.b_latest' "1	$(sql original -e 'select * from shop.b_latest')"
}

# A released dump has its events between the databases, and lacks row history and the database SYS.
check_released_dump() {
  released original dump > released.dump
  reset_copy
  fails_with 'truncated' task copy load < <(head -c -45 released.dump)
  expect copy 'select count(*) from information_schema.events' 0
  reset_copy
  task copy load < released.dump
  diff <(content copy | grep -vE '^(prices|rates|SYS|def.SYS|größe)') <(grep -vE '^(prices|rates|SYS|def.SYS|größe)' expected)
  reset_copy
  with GUARDIAN_DATABASE=shop -- task copy load < released.dump
  diff <(content copy | grep ^shop) <(grep ^shop expected)

  reset_copy
  sql copy -e 'set global log_bin_trust_function_creators = on'
  released copy load < saved
  sql copy -e 'set global log_bin_trust_function_creators = off'
  diff <(content copy | grep -E '^(shop|orders|prices)') <(grep -E '^(shop|orders|prices)' expected)
}

check_replacement() {
  reset_copy
  fails_with 'truncated' task copy load < <(head -c "$(($(wc -c < saved) / 2))" saved)
  # A new pod has no file that tells of the failed load.
  in_pod copy rm /guardian/load-is-incomplete
  fails_with 'is incomplete' task copy dump
  fails_with 'is incomplete' task copy verify
  with GUARDIAN_REPLACE=true -- task copy dump > /dev/null
  sql copy -e 'create database newer; create table newer.t (n int primary key); insert into newer.t values (1)'
  sql copy -e '/*!80022 alter database newer read only = 1 */'
  open_session copy 'begin; insert into digits values (77)'
  with GUARDIAN_REPLACE=true -- task copy load < saved
  end_session
  content copy | diff - expected
  task copy dump > /dev/null
}

# The application writes after the check, while the load is still busy with an earlier database.
check_late_writer() {
  local statements line table
  line=$(grep -an '^-- Current Database: `shop`' saved | sed -n '1s/:.*//p')
  for statements in 'insert into shop.orders (item) values (1)' 'create table shop.added (id int primary key); insert into shop.added values (1)'; do
    reset_copy
    fails_with 'an application has written to the database shop' task copy load < <(
      head -n "$line" saved
      # Some programs pass on their input only in blocks.
      printf 'do 0 /* %050000d */;\n' {1..100}
      eventually sql copy -e 'select * from `-an ``odd`.`it'\''s`'
      sql copy -e "$statements"
      tail -n "+$line" saved
    )
    table=${statements#*insert into }
    expect copy "select count(*) from ${table%% *}" 1
  done
}

check_refusals() {
  reset_copy
  open_session copy 'begin; insert into orders (item) values (1)'
  fails_with 'already has data' task copy load < saved
  end_session

  sql copy -e 'create table shop.detached (n int primary key); alter table shop.detached discard tablespace'
  fails_with 'It is unknown.*`shop`.`detached` cannot be read' task copy load < saved
  fails_with 'It is unknown.*`shop`.`detached` cannot be read' with GUARDIAN_REPLACE=true -- task copy load < saved
  fails_with 'detached' task copy dump
  sql copy -e 'drop table shop.detached'

  # Whatever an init script has created without rows is replaced, or stays if the dump lacks its database.
  sql copy shop -e 'create view a_latest as select 1; create procedure looks_like_a_dump() do 1; create event nightly on schedule every 1 day do do 1;
    create table types (id int primary key); create table child (id int primary key, foreign key (id) references types (id)); create role reports;
    create database unrelated; create table unrelated.t (n int primary key)'
  task copy load < saved
  sql copy -e 'drop table unrelated.t; drop database unrelated'
  content copy | diff - expected
}

# With a random password for root, the tasks have only the application's user.
check_limited_login() {
  local as_app=(with MYSQL_ROOT_PASSWORD= MYSQL_RANDOM_ROOT_PASSWORD=yes MYSQL_USER=app MYSQL_PASSWORD=new-secret)
  reset_copy
  sql copy -e 'insert into shop.orders (item) values (1); create database hidden; create table hidden.t (n int primary key)'
  fails_with 'may not read everything in these databases: hidden' "${as_app[@]}" -- task copy dump
  fails_with 'It is unknown.*hidden' "${as_app[@]}" GUARDIAN_REPLACE=true -- task copy load < saved
  sql copy -e 'grant select on hidden.t to app'
  fails_with 'may not read everything in these databases: hidden' "${as_app[@]}" -- task copy dump
  sql copy -e 'drop database hidden'
  "${as_app[@]}" -- task copy dump > limited
  has_said 'lacks the accounts'
  "${as_app[@]}" -- task copy inventory > /dev/null
  sql copy -e 'delete from shop.orders'
  "${as_app[@]}" -- task copy load < limited
  expect copy 'select item from shop.orders' 1
}

check_omissions() {
  reset_copy
  sql copy shop <<'SQL'
create table gone (n int primary key);
create table narrowed (kept int primary key, gone int);
create view invalid as select n from gone;
create definer = nobody view orphan as select 1 n;
create user reader, root@'10.%';
grant select on gone to reader;
grant select on invalid to reader;
grant select (kept, gone), insert on narrowed to reader;
drop table gone;
alter table narrowed drop column gone;
create table old (n int) engine = MyISAM;
create table mysql.own (n int primary key);
create server elsewhere foreign data wrapper mysql options (host '127.0.0.1');
SQL
  task copy dump > partial
  local omission
  for omission in 'view `shop`.`invalid`' 'ON `shop`.`gone`' '\(`gone`\) ON `shop`.`narrowed`' 'same moment.*`old`' "'root'@'10.%'" '`mysql`.`own`' 'server elsewhere'; do
    has_said "^Warning: .*$omission"
  done
  grep -q '^-- Invalid view `shop`.`invalid`: select' partial
  take_inventory copy
  mv copy.objects partial.objects
  sql copy -e "drop view shop.invalid, shop.orphan; drop user root@'10.%'; drop table mysql.own; drop server elsewhere"
  released copy dump > released.dump
  reset_copy
  task copy load < partial
  take_inventory copy
  diff partial.objects copy.objects
  reset_copy
  task copy load < released.dump
  has_said 'left out GRANT SELECT \(`gone`\)'
  expect copy 'select column_name, table_priv from mysql.columns_priv join mysql.tables_priv using (user, table_name)' $'kept\tInsert'
}

is_reported_behind() { impatiently mysql-basic 's/-gt 300/-gt 0/' replica | grep replica-behind; }

check_blocked_replica() {
  local blocker="select id from information_schema.processlist where state = 'User sleep'"
  sql replica -e 'flush tables with read lock; select sleep(600)' > /dev/null 2>&1 &
  eventually eval 'sql replica -e "$blocker" | grep .'
  sql primary -e 'create database recent; drop database recent'
  declines replica
  has_said 'is behind its primary'
  eventually is_reported_behind
  sql replica -e "kill $(sql replica -e "$blocker")"
  eventually eval '! is_reported_behind'
}

# The replication runs without an error, as in a replica that was added after the old binary logs had expired.
check_incomplete_replica() {
  local with_primary=(with GUARDIAN_PRIMARY=127.0.0.1 GUARDIAN_READY_PEERS=127.0.0.1 --)
  sql primary -e 'set sql_log_bin = 0; create database older; create table shop.older (n int primary key)'
  "${with_primary[@]}" declines replica
  has_said 'lacks these databases and tables of its primary: `older`, `shop`.`older`\.$'
  with GUARDIAN_REPLICAS=1 -- task replica dump > /dev/null
  has_said '^Warning: The dump lacks .*`shop`.`older`'
  sql primary -e 'set sql_log_bin = 0; drop database older; drop table shop.older'
  "${with_primary[@]}" task replica dump > /dev/null
  was_silent
}

# The entry points of the official images start the server like this for their init scripts.
check_temporary_server() {
  install temporary new-secret --skip-networking
  declines temporary
  has_said 'temporary server'
  with GUARDIAN_AS_IT_IS=true -- task temporary dump > /dev/null
  stop_pod temporary
}

check_replica() {
  stop_pod copy
  install primary new-secret
  install replica new-secret
  # A replica would give the definer of a routine privileges that its source does not.
  sql replica -e 'set global automatic_sp_privileges = off'
  follow replica primary
  eventually task replica dump
  fails_with 'is a replica' task replica load < saved
  local peers=(GUARDIAN_PEERS=127.0.0.1 "MYSQL_TCP_PORT=${port_of[replica]}")
  fails_with truncated with "${peers[@]}" -- task primary load < <(head -c "$(($(wc -c < saved) / 2))" saved)
  eventually sql replica -e 'select * from shop.digits'
  fails_with 'is incomplete' task replica dump

  with "${peers[@]}" GUARDIAN_REPLACE=true -- task primary load < saved
  eventually task replica verify
  expect replica 'select @@log_bin_trust_function_creators' 0
  # The replica asks its source which events are enabled.
  task replica dump > from-replica
  was_silent
  released replica dump > released.dump
  check_incomplete_replica
  check_blocked_replica
  sql primary -e "set sql_log_bin = 0; alter user root@'%' account lock"
  with GUARDIAN_PRIMARY=127.0.0.1 GUARDIAN_READY_PEERS=127.0.0.1 -- declines replica
  with GUARDIAN_REPLICAS=1 -- task replica dump > /dev/null
  has_said 'may lack recent writes'
  has_said 'event `shop`.`nightly` will be restored switched off'
  sql replica -e "$stop_replica"
  eventually declines replica
  with GUARDIAN_AS_IT_IS=true -- task replica dump > requested
  grep -aq '^INSERT INTO `orders`' requested
  stop_pod replica
  stop_pod primary

  install copy new-secret
  task copy load < from-replica
  content copy | diff - expected
  reset_copy
  task copy load < released.dump
  has_said 'event `shop`.`nightly` is switched off'
}

# The row is larger than max_allowed_packet.
check_digests() {
  install large new-secret
  sql large -e "create table shop.large (a longblob, b longblob); insert into shop.large values (repeat('a', 3e6), repeat('b', 3e6))"
  digests large > with-usual-limit
  sql large -e 'set global max_allowed_packet = 4194304'
  digests large | diff with-usual-limit -
  sql large -e "update shop.large set b = repeat('c', 3e6)"
  if digests large | cmp -s with-usual-limit -; then die 'the digest does not show a change of a large row'; fi
  prints $'folder\t/data/db\nprocess\tTERM\t/.*creation\t[0-9a-f]{8}' hook large mysql-basic compare.sh inventory GUARDIAN_PROPERTIES=true
  stop_pod large
}
