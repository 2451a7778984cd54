#!/bin/sh
# Tests what the policy assumes, and prints one line for each assumption. It changes nothing.
set -u
: "${PRIMARY_SERVICE:=postgres-primary}"
. ../../postgres-basic/scripts/logins.sh

. ./client.sh

. ./mounts.sh

. ./linked-folders.sh

. ./asynchronous.sh

. ./durability.sh

. ./replication-rule.sh

. ./server.sh

first_line() { printf '%s\n' "$1" | head -n 1; }

# Ends the script if the login fails, because nothing else can be tested then.
report_login() {
  if message=$(psql -XAtqwc 'select 1' 2>&1); then can_query=true; else can_query=false; fi
  (find_server || true; report_client_logins)
  if ! $can_query; then
    [ -z "${PGDATA:-}" ] || report_volume "${PGDATA%/}"
    echo "error: The hooks cannot log in as $PGUSER. If the server runs, the Secret may have changed since the database was created. Otherwise set PGUSER and PGPASSWORD, and for another port or socket PGPORT or PGHOST. $(first_line "$message") [not-checked]"
    exit 0
  elif [ "$(sql 'show is_superuser')" = off ]; then
    echo "error: The hooks log in as $PGUSER, who is no superuser. Set PGUSER and PGPASSWORD to the superuser. [not-checked]"
    exit 0
  elif ! message=$(timeout 10 psql -h "$GUARDIAN_POD" -XAtqwc 'select 1' 2>&1); then
    case $message in
    "" | *"timeout expired"*) echo "warning: A login over the network has timed out. Check the container's CPU and the NetworkPolicies, and try again. [not-checked]";;
    *) echo "error: Other pods cannot log in as $PGUSER. Check whether the Secret has changed, and listen_addresses and pg_hba.conf. $(first_line "$message") [peers-cannot-log-in]";;
    esac
  else
    echo "ok: The hooks can query the server as $PGUSER, also over the network."
  fi
}

report_data_directory() {
  directory=$(sql 'show data_directory') expected=${PGDATA:-}
  report_volume "$directory"
  report_linked_folders "$directory"
  if [ "$directory" != "${expected%/}" ]; then
    echo "error: The server has its data in $directory, but PGDATA is ${expected:-not set}. Set PGDATA to $directory. [other-data-folder]"
  fi
}

report_unix_user() {
  if [ "$(id -u)" = 0 ] && ! command -v gosu > /dev/null; then
    echo "error: The container runs as root, and the image has no gosu. Set runAsUser to the id of the user postgres. [not-checked]"
  fi
}

report_manager() {
  if [ -e "$directory/patroni.dynamic.json" ]; then
    manager=Patroni
  elif [ "$(sql "select current_setting('shared_preload_libraries') ~ 'repmgr|pgautofailover'")" = t ]; then
    manager='an extension in shared_preload_libraries'
  elif find_setting POSTGRES_REPLICATION_MODE POSTGRESQL_REPLICATION_MODE POSTGRESQL_VOLUME_DIR; then
    manager="the image's start script"
  else
    echo "ok: Nothing else is known to choose the primary."
    return
  fi
  echo "error: The primary is chosen by $manager, which this policy would fight. Use the policy postgres-basic. [other-manager]"
}

report_replication_rule() {
  rules=$(sql 'show hba_file')
  if timeout 10 psql -d "host=$GUARDIAN_POD replication=true" -XAtqwc IDENTIFY_SYSTEM > /dev/null 2>&1; then
    echo "ok: Standbys may replicate from this pod."
  elif [ "$rules" = "$directory/pg_hba.conf" ] && [ -n "$(missing_replication_rules "$rules")" ] && [ "${GUARDIAN_REPLICAS:-1}" = 1 ]; then
    echo "warning: pg_hba.conf allows no replication yet. The policy adds that when this pod restarts, so restart it before you add pods. [no-replication-rule]"
  else
    echo "error: Standbys may not replicate from this pod as $PGUSER. Add the line \`host replication $PGUSER all scram-sha-256\` to $rules, and reload. [no-replication-rule]"
  fi
}

report_rewind() {
  if [ "$(sql "select 'on' in (current_setting('data_checksums'), current_setting('wal_log_hints'))")" = t ]; then
    echo "ok: A former primary can follow the next one with pg_rewind."
  else
    echo "warning: Without data checksums, a former primary copies all data again after each switchover. Set wal_log_hints to on. [no-rewind]"
  fi
}

report_synchronous_commit() {
  causes=$(sql "$ASYNCHRONOUS")
  if [ -z "$causes" ]; then
    echo "ok: Each commit waits for a standby."
  else
    echo "warning: A failover can lose acknowledged commits, because $causes. The example examples/postgres has the arguments that prevent that. [asynchronous-replication]"
  fi
}

# Some networks do not let a pod reach itself through a Service, so silence is only a warning.
report_service() {
  case $(timeout 5 psql -h "$PRIMARY_SERVICE" -XAtqwc 'select pg_is_in_recovery()' 2> /dev/null) in
  f) echo "ok: The Service $PRIMARY_SERVICE leads to a primary.";;
  t) echo "error: The Service $PRIMARY_SERVICE leads to a standby. Select the label stateful-guardian.io/role: primary in it. [service-misses-primary]";;
  *) echo "warning: No primary answers at the Service $PRIMARY_SERVICE. Before the first restart, label the primary: kubectl label pod -n $GUARDIAN_NAMESPACE POD stateful-guardian.io/role=primary [service-misses-primary]";;
  esac
}

report_login
report_data_directory
report_unix_user
report_manager
report_durability
report_replication_rule
report_rewind
[ "${GUARDIAN_REPLICAS:-1}" = 1 ] || report_synchronous_commit
report_service
