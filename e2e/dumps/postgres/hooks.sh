# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# The tests of `inspect`, `preflight`, and the tasks for passwords, collations and certificates.
# shellcheck source=../certificates.sh
. "$here/certificates.sh"
# shellcheck source=shortages.sh
. "$here/postgres/shortages.sh"
# shellcheck source=full-volume.sh
. "$here/postgres/full-volume.sh"

inspect() { hook "$1" postgres-basic inspect.sh inspect "${@:2}"; }
preflight() { hook "$1" postgres-basic preflight.sh tasks.preflight "${@:2}"; }
store_password() { hook "$1" postgres-basic store-password.sh tasks.store-password "${@:2}"; }
reindex_collations() { hook "$1" postgres-basic reindex-collations.sh tasks.reindex-collations; }
failed_logins() { grep -c FATAL "$1.log" || true; }

# set_rules POD RULE... replaces pg_hba.conf.
set_rules() {
  local before
  before=$(sql "$1" -c 'select pg_conf_load_time()')
  printf '%s\n' "${@:2}" > "$1.volume/pg/pg_hba.conf"
  sql "$1" -c 'select pg_reload_conf()' > /dev/null
  eventually answers_true "$1" "select pg_conf_load_time() > '$before'"
}

# like_the_official_image POD [ARGUMENT...] starts a server that trusts its socket, and has the account of an application.
like_the_official_image() {
  local settings=(-h '*' -c log_statement=all "${@:2}")
  with_volume "$1"
  initialize "$1" old-secret
  set_rules "$1" 'local all all trust' 'host all all 127.0.0.1/32 trust' 'host all,replication all all md5'
  sql "$1" -c 'set log_statement = none' -c "create role \"the shop's\" login password 'old-secret'" -c 'create database shop'
  printf '%s\n' "CUSTOM_USER=the shop's" CUSTOM_PASSWORD=old-secret CUSTOM_DB=shop >> "$1.env"
}

tells_facts_and_nothing_else() {
  like_the_official_image well
  prints $'^version: PostgreSQL 1[0-9]\\.[0-9]+\nlibc: glibc\nfolder: /data/pg(\ncollations: independent)?$' inspect well
  prints 'ok: Clients can log in as postgres.*ok: Clients can log in as the shop' preflight well
  never_prints 'warning|error' preflight well
  # A chart sets this variable for another image.
  never_prints 'warning|error' inspect well POSTGRES_REPLICATION_USER=absent POSTGRES_REPLICATION_PASSWORD=unused
  check_no_certificate well postgres-basic certificate.sh
  prints 'already accepts' store_password well
  [ "$(failed_logins well)" -le "$(grep -c 'FATAL.*starting up' well.log)" ] || die "the server has logged a failed login"
  stop_pod well
}

notices_and_stores_a_new_password() {
  local before new="new-secret '\"\\ :x \$(y) ü"
  like_the_official_image changed
  in_pod changed sh -c 'printf %s "$0" > /tmp/new' "$new"
  local pod=(changed POSTGRES_PASSWORD= POSTGRES_PASSWORD_FILE=/tmp/new "CUSTOM_PASSWORD=$new")
  prints 'error: [^[]* of postgres in the file /tmp/new[^[]*\[password-rejected\].error: [^[]*shop.s in the variable CUSTOM_PASSWORD' inspect "${pod[@]}"
  before=$(failed_logins changed)
  prints 'password-rejected.*password-rejected' inspect "${pod[@]}"
  [ "$(failed_logins changed)" = "$before" ] || die "a rejected login was repeated"
  prints 'Secret may have changed.*password-rejected' preflight "${pod[@]}"
  prints 'password-rejected' hook changed postgres preflight.sh tasks.preflight "PGPORT=${port_of[changed]}" PGHOST=/tmp PRIMARY_SERVICE=localhost "${pod[@]:1}"
  # Standbys that are locked out, too, must not hold up the task.
  sql changed -c "alter system set synchronous_standby_names = 'absent'" -c 'select pg_reload_conf()' > /dev/null
  prints 'postgres is now.*shop.s is now' store_password "${pod[@]}"
  never_prints 'warning|error' inspect "${pod[@]}"
  if grep -E 'new-secret|SCRAM-SHA-256\$|PASSWORD .md5' changed.log; then die "the server has logged a password"; fi
  # A repair by hand is noticed at once.
  prints 'password-rejected' inspect changed
  sql changed -c 'set synchronous_commit = local' -c "alter role postgres password 'old-secret'" -c "alter role \"the shop's\" password 'old-secret'"
  never_prints 'warning|error' inspect changed
  fails_with 'There is no account renamed' store_password changed CUSTOM_USER=renamed
  prints 'no such account.*password-rejected' inspect changed CUSTOM_USER=renamed
  stop_pod changed
}

does_not_judge_what_it_cannot_try() {
  local before
  like_the_official_image ruled
  in_pod ruled sh -c 'echo image > /guardian/login'
  prints 'the database dropped, which the pod names for it, does not exist' inspect ruled CUSTOM_DB=dropped
  in_pod ruled test ! -e /guardian/login || die 'the hooks have not returned to their usual login'
  set_rules ruled 'local all all trust' 'host all postgres all trust' 'host all all all reject'
  prints 'asks for no password[^[]*\[not-checked\].*do not admit[^[]*\[not-checked\](.collations: independent)?$' inspect ruled POSTGRES_PASSWORD=new-secret CUSTOM_PASSWORD=new-secret
  before=$(failed_logins ruled)
  never_prints 'error' inspect ruled POSTGRES_PASSWORD=new-secret CUSTOM_PASSWORD=new-secret
  [ "$(failed_logins ruled)" = "$before" ] || die "a forbidden login was repeated"
  stop_pod ruled
}

stores_a_password_without_a_trusted_socket() {
  local before pod=(locked POSTGRES_PASSWORD=new-secret CUSTOM_PASSWORD=new-secret)
  like_the_official_image locked
  set_rules locked 'local all all md5' 'host all all all md5'
  prints 'version: PostgreSQL 1.*password-rejected.*password-rejected' inspect "${pod[@]}"
  before=$(failed_logins locked)
  prints 'password-rejected' inspect "${pod[@]}"
  [ "$(failed_logins locked)" = "$before" ] || die "a rejected login was repeated"
  prints 'ok: The data in.*password-rejected.*error: The hooks cannot log in' preflight "${pod[@]}"
  cp locked.volume/pg/pg_hba.conf rules
  chmod u-w locked.volume/pg
  fails_with 'Nothing was stored.*pg_ctl reload' store_password "${pod[@]}"
  chmod u+w locked.volume/pg
  prints 'postgres is now.*shop.s is now' store_password "${pod[@]}"
  cmp rules locked.volume/pg/pg_hba.conf
  never_prints 'warning|error' inspect "${pod[@]}"
  fails_with 'authentication failed' sql locked -c 'select 1'
  stop_pod locked
}

# The test records an older version. The C locales have none, so one of them gets another name.
repairs_changed_collations() {
  mkdir -p image/usr/lib/locale
  cp -rT /usr/lib/locale/C.utf8 image/usr/lib/locale/en_GB.utf8
  like_the_official_image sorted
  sql sorted -c "create database \"it's\" template template0 locale 'en_GB.utf8'" -d shop -c "create collation old (locale = 'en_GB.utf8')" -c 'create table words (word text collate old)' \
    -c "update pg_collation set collversion = '2.28' where collname = 'old'"
  never_prints collation-changed preflight sorted
  sql sorted -d shop -c 'create unique index on words (word)' -c "insert into words values ('a')" \
    -c "update pg_index set indisready = false where indrelid = 'words'::regclass" -c "insert into words values ('a')"
  prints 'in the database shop, .*reindex-collations.*\[collation-changed\]' inspect sorted
  fails_with 'not all rebuilt' reindex_collations sorted
  prints collation-changed preflight sorted
  sql sorted -d shop -c 'delete from words'
  if answers_true sorted "select current_setting('server_version_num')::int >= 150000"; then
    sql sorted -c "update pg_database set datcollversion = '2.28' where datname = 'it''s'"
  else
    sql sorted -c "create collation imported (locale = 'en_GB.utf8', version = '2.28')"
  fi
  prints "The indexes of it's are rebuilt.*of shop are rebuilt" reindex_collations sorted
  never_prints collation-changed inspect sorted
  prints 'No collation version has changed' reindex_collations sorted
  stop_pod sorted
}

serves_a_renewed_certificate() {
  issue 30
  sleep 1
  like_the_official_image secure -c ssl=on -c ssl_cert_file=/tls/tls.crt -c ssl_key_file=/tls/tls.key
  check_renewal secure postgres-basic certificate.sh
  check_with_openssl "${port_of[secure]}" postgres
  never_prints 'warning|error' inspect secure
  start_monitor secure postgres-basic
  state_follows metrics.tls_certificate_files_changed issue 90
  stop_pod secure
  rm -r image/tls
}

monitor_agrees_with_the_scripts() {
  like_the_official_image agreed
  inspect agreed > /dev/null
  start_monitor agreed postgres "PGPORT=${port_of[agreed]}" PGHOST=/tmp PRIMARY_SERVICE=localhost
  agrees role.sh role
  agrees writes.sh writes
  agrees follows.sh metrics.postgres_follows
  start_monitor agreed postgres-basic
  agrees role.sh role
  agrees writes.sh writes
  agrees metric.sh metrics.postgres_{follows,replay_lag_bytes}
  agrees certificate.sh metrics.tls_certificate_{expiry_timestamp_seconds,files_changed}
  prints '^0\.0[1-3]0' ask_monitor metrics.postgres_connections_used_ratio
  expect_true agreed "select bool_and(state = 'idle' and backend_xmin is null) from pg_stat_activity where application_name = 'stateful-guardian'"
  state_follows inspect sql agreed -c "alter role \"the shop's\" password 'other'"
  stop_pod agreed
}

monitor_hides_nothing_and_blocks_nothing() {
  like_the_official_image hidden -c max_connections=6
  in_pod hidden sh -c 'echo old-secret > /tmp/secret'
  start_monitor hidden postgres-basic POSTGRES_PASSWORD= POSTGRES_PASSWORD_FILE=/tmp/secret
  never_hides writes sql hidden -c 'alter database postgres set default_transaction_read_only = on'
  never_hides role sql hidden -c "alter role postgres password 'other'"
  never_hides role set_rules hidden 'local all all trust'
  never_hides role in_pod hidden sh -c 'echo other > /tmp/secret'
  never_hides role in_pod hidden sh -c 'kill -STOP $(head -n 1 /data/pg/postmaster.pid)'
  in_pod hidden sh -c 'kill -CONT $(head -n 1 /data/pg/postmaster.pid)'
  never_hides role eval 'for _ in 1 2; do sql hidden -d shop -c "select pg_sleep(600)" 2> /dev/null & done'
  sql hidden -c 'drop database shop (force)'
  never_hides role eval 'sql hidden -d template1 -c "drop database postgres" -c "create database postgres" &'
  wait $! || die 'the monitor has blocked DROP DATABASE'
  never_hides role in_pod hidden pg_ctl stop --mode=smart --no-wait
  eventually test ! -e hidden.volume/pg/postmaster.pid
  stop_pod hidden
}

leaves_few_backends_behind_a_lock() {
  like_the_official_image blocked
  sql blocked -c 'begin; lock pg_authid; select pg_sleep(600)' 2> /dev/null &
  eventually eval '! hook blocked postgres-basic role.sh role'
  fails_with 'timeout expired' hook blocked postgres-basic role.sh role
  fails_with 'wait for a lock' hook blocked postgres-basic writes.sh writes
  fails_with 'wait for a lock' hook blocked postgres role.sh role
  stop_pod blocked
}

finds_every_folder_that_ends_with_the_pod() {
  like_the_official_image spread
  in_pod spread mkdir /tmp/fast
  sql spread -c "create tablespace fast location '/tmp/fast'"
  never_prints data-not-on-volume preflight spread GUARDIAN_VOLUMES=/data
  sql spread -c 'create table orders () tablespace fast'
  stop_server spread fast
  in_pod spread sh -c 'mv /data/pg/pg_wal /tmp/wal && ln -s /tmp/wal /data/pg/pg_wal'
  start spread
  prints 'error: The data in /tmp/wal .*error: The data in /tmp/fast ' preflight spread GUARDIAN_VOLUMES=/data
  prints 'error: The data in /tmp/wal ' inspect spread GUARDIAN_VOLUMES=/data
  hooks_run_as_root=true prints 'error: The data in /data/pg ' \
    preflight spread GUARDIAN_VOLUMES=/guardian PGDATA=/guardian/unused PGHOST=/tmp "PGPORT=${port_of[spread]}"
  stop_pod spread
}

checks_leave_no_trace_in_an_idle_server() {
  local check lines next_id='select txid_snapshot_xmax(txid_current_snapshot())' before
  like_the_official_image idle -c archive_timeout=1h -c autovacuum=off
  before=$(sql idle -c "$next_id")
  start_monitor idle postgres-basic
  ask_monitor role > /dev/null
  lines=$(wc -l < idle.log)
  for check in role writes inspect reserve metrics.postgres_follows; do prints 'monitor: ' ask_monitor $check; done
  prints "^$lines\$" wc -l < idle.log
  prints "^$before\$" sql idle -c "$next_id"
  stop_pod idle
}

monitor_hides_no_failed_login_from_a_failover() {
  like_the_official_image damaged
  start_monitor damaged postgres "PGPORT=${port_of[damaged]}" PGHOST=/tmp PRIMARY_SERVICE=localhost
  agrees role.sh role
  rm damaged.volume/pg/global/pg_filenode.map
  prints '^ended$' ask_monitor writes
  stop_pod damaged
}

hook_checks() {
  run_checks takes_a_reserve_only_where_it_fits brakes_on_a_full_volume remedies_for_wal_bring_writes_back \
    remedies_for_a_failed_import_bring_writes_back starts_again_after_two_panics brake_ends_with_its_cause takes_over_a_released_brake \
    serves_readers_after_a_restart_on_a_volume_full_of_logs pauses_a_subscription_under_the_brake \
    starts_no_checkpoint_while_a_log_file_takes_each_free_block leaves_blocks_for_the_remedy_after_a_writer_has_taken_the_last \
    brakes_without_a_free_block gives_the_last_blocks_to_the_owner_and_not_to_a_subscription \
    brake_ends_after_an_error_in_the_settings names_a_failing_archive_at_once_under_the_brake \
    gives_up_only_its_own_wal_and_not_for_a_temporary_file deletes_only_its_own_wal_for_a_recovery archives_under_the_brake_without_beginning_a_segment
  run_checks checks_leave_no_trace_in_an_idle_server monitor_hides_no_failed_login_from_a_failover names_what_holds_the_log \
    warns_of_connections warns_of_a_wraparound warns_of_a_stale_standby finds_every_folder_that_ends_with_the_pod
  run_checks leaves_few_backends_behind_a_lock monitor_agrees_with_the_scripts monitor_hides_nothing_and_blocks_nothing \
    tells_facts_and_nothing_else notices_and_stores_a_new_password does_not_judge_what_it_cannot_try \
    stores_a_password_without_a_trusted_socket repairs_changed_collations serves_a_renewed_certificate
}
