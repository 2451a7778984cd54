# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# The checks of identity, inspect, store-password and the certificate of mysql-basic. They run in the order of this file, in the pod `watched`.
# shellcheck source=../basic-hooks.sh
. "$here/basic-hooks.sh"
application=(MYSQL_USER=app MYSQL_PASSWORD=new-secret)
findings='^(warning|error):'

# start_watched [OPTION...]
start_watched() {
  start watched --datadir=/data/db "$socket" --port="${port_of[watched]}" --server-id=1 --log-bin=log --skip-name-resolve "$@"
  watched_job=$!
  eventually sql watched -e 'select 1'
}

stop_watched() {
  sql watched -e shutdown
  wait "$watched_job"
}

# Creates the database as an image does, with a temporary server.
create_watched() {
  initialize watched >> watched.log 2>&1
  put_file watched /tmp/init.sql <<'SQL'
alter user root@localhost identified by 'new-secret';
create user root identified by 'new-secret', app identified by 'new-secret';
grant all on *.* to root with grant option;
SQL
  start_watched --init-file=/tmp/init.sql --skip-networking
  never_shows . identity_in watched
  never_shows . inspect_in watched
  stop_watched
  start_watched
}

failed_logins() { sql watched -e "show global status like 'Aborted_connects'"; }

check_identity() {
  local first
  new_pod watched MYSQL_ROOT_PASSWORD=new-secret
  create_watched
  first=$(identity_in watched)
  shows '^created: [0-9a-f]{10,}$' echo "$first"
  sql watched -e 'create database shop; create table shop.orders (n int primary key); insert into shop.orders values (1); grant all on shop.* to app'
  shows '^created: ' identity_in watched MYSQL_ROOT_PASSWORD= MYSQL_RANDOM_ROOT_PASSWORD=yes "${application[@]}"
  task watched dump > watched.dump
  with GUARDIAN_REPLACE=true -- task watched load < watched.dump
  shows "^$first\$" identity_in watched

  # A restore of the files gives them other inodes and times.
  stop_watched
  in_pod watched sh -c 'cp -r /data/db /data/copy && rm -rf /data/db /data/copy/auto.cnf && mv /data/copy /data/db'
  start_watched --bind-address=127.0.0.1
  shows "^$first\$" identity_in watched
  shows 'ends with error 200[23]. \[not-checked\]$' inspect_in watched
  stop_watched
  # The temporary server of Bitnami's images.
  start_watched --bind-address=127.0.0.1 --skip-slave-start
  never_shows . identity_in watched

  stop_watched
  in_pod watched rm -r /data/db
  create_watched
  task watched load < watched.dump
  watched_identity=$(identity_in watched)
  [[ $watched_identity = created:* && $watched_identity != "$first" ]] || die "a new database has the identity '$watched_identity', and the old one '$first'"
}

check_passwords() {
  local before
  shows '^version: (MySQL|MariaDB) [0-9]+\.[0-9]+\.[0-9]+$' inspect_in watched
  shows '^folder: /data/db$' inspect_in watched
  never_shows "$findings" inspect_in watched "${application[@]}"
  shows '^ok: .*password of app in the variable MYSQL_PASSWORD' preflight_in watched "${application[@]}"
  # The image has ignored one of the two variables.
  never_shows "$findings" inspect_in watched MARIADB_ROOT_PASSWORD=ignored
  in_pod watched rm -f /guardian/login

  put_file watched /tmp/password <<< changed
  shows '^error: .* of app in the file /tmp/password\. The Secret may have changed.*\[password-rejected\]$' inspect_in watched MYSQL_USER=app MYSQL_PASSWORD_FILE=/tmp/password
  shows '^error: .* of root in the variable MYSQL_ROOT_PASSWORD .*hooks cannot log in.*\[password-rejected\]$' inspect_in watched MYSQL_ROOT_PASSWORD=changed
  before=$(failed_logins)
  shows password-rejected inspect_in watched MYSQL_USER=app MYSQL_PASSWORD=changed
  shows password-rejected preflight_in watched MYSQL_USER=app MYSQL_PASSWORD=changed
  shows password-rejected inspect_in watched MYSQL_ROOT_PASSWORD=changed
  shows password-rejected preflight_in watched MYSQL_ROOT_PASSWORD=changed
  never_shows . identity_in watched MYSQL_ROOT_PASSWORD=changed
  shows 'no such account' inspect_in watched MYSQL_USER=nobody MYSQL_PASSWORD=changed

  sql watched -e "create user near@localhost identified by 'a', far@'10.98.%' identified by 'a', subnet@'10.99.0.0/255.255.0.0' identified by 'a';
    create user certified identified by 'a' require x509"
  shows 'may not log in from.*\[not-checked\]$' inspect_in watched MYSQL_USER=near MYSQL_PASSWORD=a
  shows 'may not log in from.*\[not-checked\]$' inspect_in watched MYSQL_USER=far MYSQL_PASSWORD=a
  shows 'client certificate.*\[not-checked\]$' inspect_in watched MYSQL_USER=certified MYSQL_PASSWORD=a
  never_shows "$findings" inspect_in watched MYSQL_USER=subnet MYSQL_PASSWORD=a
  if [ "$product" = mysql ]; then
    sql watched -e "create user touchy identified by 'a' failed_login_attempts 1 password_lock_time 1"
  else
    sql watched -e "create user touchy identified by 'a'; set global max_password_errors = 1"
  fi
  shows 'would lock.*\[not-checked\]$' inspect_in watched MYSQL_USER=touchy MYSQL_PASSWORD=changed
  [ "$(failed_logins)" = "$before" ] || die "a login has failed that should not have been tried"
  [ "$product" = mysql ] || sql watched -e 'set global max_password_errors = default'

  # A mended account is noticed at once.
  sql watched -e "alter user app identified by 'changed'"
  never_shows "$findings" inspect_in watched MYSQL_USER=app MYSQL_PASSWORD=changed
  never_shows password-rejected inspect_in watched MYSQL_ROOT_PASSWORD= MYSQL_RANDOM_ROOT_PASSWORD=yes MYSQL_USER=app MYSQL_PASSWORD=changed
}

check_stored_passwords() {
  local odd=$'new-secret \'; -- \\ "$x" ü' changed
  changed=("MYSQL_ROOT_PASSWORD=$odd" MYSQL_USER=app "MYSQL_PASSWORD=$odd.")
  sql watched -e "set global general_log_file = '/data/db/general.log', global general_log = on, global slow_query_log = on, global long_query_time = 0; flush logs"
  shows 'stored .* for: app\.$' store_in watched "${application[@]}"
  shows 'already accepts' store_in watched "${application[@]}"
  refuses_with 'no account .* nobody' store_in watched MYSQL_USER=nobody MYSQL_PASSWORD=a

  refuses_with 'Nothing was changed.*previous-password' store_in watched "${changed[@]}"
  put_file watched /guardian/previous-password <<< wrong
  refuses_with 'rejects the previous password' store_in watched "${changed[@]}"
  put_file watched /guardian/previous-password <<< new-secret
  shows 'stored .* for: root app\.$' store_in watched "${changed[@]}"
  in_pod watched test ! -e /guardian/previous-password
  never_shows "$findings" inspect_in watched "${changed[@]}"
  shows "^$watched_identity\$" identity_in watched "${changed[@]}"
  if in_pod watched sh -c 'cat /data/db/*.log "/data/db/$(tail -n 1 /data/db/log.index)"' | grep -a new-secret; then die "a log has a password"; fi

  # The steps for a lost password.
  with "MYSQL_ROOT_PASSWORD=$odd" -- sql watched -e shutdown
  wait "$watched_job"
  put_file watched /tmp/init.sql <<< "ALTER USER 'root'@'localhost' IDENTIFIED BY 'new-secret';"
  start_watched --init-file=/tmp/init.sql
  shows 'stored .* for: root app\.$' store_in watched "${application[@]}"
  never_shows "$findings" inspect_in watched "${application[@]}"

  # The image has made up root's password.
  changed=(MYSQL_ROOT_PASSWORD= MYSQL_RANDOM_ROOT_PASSWORD=yes MYSQL_USER=app MYSQL_PASSWORD=changed)
  refuses_with "ALTER USER 'app'@'%'" store_in watched "${changed[@]}"
  put_file watched /guardian/previous-password <<< new-secret
  shows 'stored .* for: app\.$' store_in watched "${changed[@]}"
  never_shows password-rejected inspect_in watched "${changed[@]}"
  shows 'stored .* for: app\.$' store_in watched "${application[@]}"

  sql watched -e 'set global read_only = on'
  refuses_with 'read-only' store_in watched MYSQL_USER=app MYSQL_PASSWORD=changed
}

# give_certificate DAYS
give_certificate() {
  make_certificate "$1"
  put_file watched /tmp/tls.crt < tls.crt
  put_file watched /tmp/tls.key < tls.key
}

serves_certificate() { openssl s_client -starttls mysql -connect "127.0.0.1:${port_of[watched]}" < /dev/null 2> /dev/null | openssl x509 | cmp - tls.crt; }

check_certificate() {
  local changed=(run_basic watched certificate.sh metrics.tls_certificate_files_changed) reload=(run_basic watched certificate.sh tasks.reload-certificate)
  # MySQL makes a certificate of its own.
  [ "$product" = mysql ] || never_shows . expiry_in watched
  give_certificate 10
  stop_watched
  # Files from the second of the start count as new.
  sleep 2
  start_watched --ssl-cert=/tmp/tls.crt --ssl-key=/tmp/tls.key --require-secure-transport=ON --read-only
  [ "$product" != mysql ] || sql watched -e 'set global super_read_only = on'
  shows '^0$' "${changed[@]}"
  shows "^${port_of[watched]} $expiry\$" expiry_in watched
  never_shows "$findings" inspect_in watched "${application[@]}"

  local old_expiry=$expiry position
  position=$(in_pod watched sh -c 'cat /data/db/log.0* | wc -c')
  give_certificate 90
  shows '^1$' "${changed[@]}"
  shows " $old_expiry\$" expiry_in watched
  shows 'has loaded' "${reload[@]}"
  serves_certificate
  shows " $expiry\$" expiry_in watched
  shows '^0$' "${changed[@]}"
  shows "^$position\$" in_pod watched sh -c 'cat /data/db/log.0* | wc -c'

  put_file watched /tmp/tls.key <<< damaged
  refuses_with 'keeps its previous certificate' "${reload[@]}"
  serves_certificate
  stop_watched
}

check_mysql_upgrade() {
  start_watched --mysql-native-password=ON
  sql watched -e "create user retired identified with mysql_native_password by 'a' account lock"
  never_shows '^blocks' inspect_in watched
  sql watched -e "create user legacy identified with mysql_native_password by 'a'"
  shows '^blocks: 9.0 .* lock out legacy@%\. Run ALTER USER' inspect_in watched
  shows '^blocks: 8.4 ' inspect_in watched
  stop_watched
  start_watched --upgrade=FORCE
  never_shows '^blocks' inspect_in watched
  shows "^$watched_identity\$" identity_in watched
  stop_pod watched
}

check_mariadb_upgrade() {
  start_watched
  never_shows upgrade-skipped preflight_in watched
  in_pod watched rm -f /data/db/mariadb_upgrade_info
  put_file watched /data/db/mysql_upgrade_info <<< 10.6.4-MariaDB
  shows '^warning: .* tables of 10.6.4, .*\[upgrade-skipped\]$' preflight_in watched
  shows '\[upgrade-skipped\]$' inspect_in watched
  sql watched -e 'select version()' | put_file watched /data/db/mariadb_upgrade_info
  never_shows upgrade-skipped preflight_in watched
  stop_pod watched
}

check_monitor() {
  install agreed new-secret
  start_monitor agreed mysql-basic
  agrees role.sh role
  agrees writes.sh writes
  agrees metric.sh metrics.mysql_{follows,replica_lag_seconds}
  prints '^0\.0(07|13)' ask_monitor metrics.mysql_connections_used_ratio
  prints 'monitor: (ok|state .*server-cert)' ask_monitor metrics.tls_certificate_files_changed
  prints '^monitor: state' ask_monitor identity
  state_follows inspect sql agreed -e "alter user app identified by 'other'"
  never_hides writes sql agreed -e 'set global read_only = on'
  agrees role.sh role
  sql agreed -e "set global read_only = off; change replication source to source_host = 'absent'" 2> /dev/null ||
    sql agreed -e "change master to master_host = 'absent'"
  agrees role.sh role
  agrees metric.sh metrics.mysql_replica_lag_seconds
  is_left_to_script metrics.mysql_follows
  is_left_to_script writes
  never_hides role sql agreed -e "alter user root@localhost identified by 'other'"
  stop_pod agreed
}

inspect_as_galera() { hook "$1" galera-basic inspect.sh inspect; }

check_shortages() {
  with_small_volume watched 600
  new_pod watched MYSQL_ROOT_PASSWORD=new-secret
  create_watched
  sql watched -e "create database shop; create table shop.uploads (body longtext); insert into shop.uploads values (repeat('x', 8000000))"
  fill_volume watched 250
  never_prints warning later inspect_in watched
  for letter in {a..j}; do sql watched -e "set binlog_format = row; update shop.uploads set body = repeat('$letter', 8000000)"; done
  fill_volume watched 50
  prints 'binary-logs-fill-volume.*are shop/uploads.ibd' inspect_in watched
  prints binary-logs-fill-volume inspect_as_galera watched
  eventually eval 'purge_in watched && ! inspect_in watched | grep binary-logs'
  rm watched.volume/filler

  sql watched -e 'set global max_connections = 10'
  for _ in $(seq 9); do sql watched -e 'select sleep(600)' > /dev/null 2>&1 & done
  eventually eval 'later inspect_in watched | grep connections-running-out'
  sql watched -e "set global max_connections = 15; change replication source to source_host = 'absent'" 2> /dev/null ||
    sql watched -e "change master to master_host = 'absent'"
  never_prints 'connections-|replica-' inspect_in watched
  prints replica-disconnected later inspect_in watched
  stop_small watched
  rmdir watched.volume
}
