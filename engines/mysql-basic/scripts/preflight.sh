#!/bin/sh
# Tests what the policy assumes, and prints one line for each assumption. It changes nothing.
set -u
. ./client.sh

. ./replication.sh

. ./reports.sh

. ./session.sh

. ./upgrades.sh

. ./passwords.sh
# shellcheck disable=SC2034 # logins.sh reads the variable.
may_write=false

report_durability() {
  if [ "$(sql 'select @@innodb_flush_log_at_trx_commit in (1, 3)')" = 1 ]; then
    echo "ok: InnoDB flushes each commit to disk."
  else
    echo "warning: A crash can lose acknowledged commits. Set innodb_flush_log_at_trx_commit to 1. [loses-writes]"
  fi
}

report_replication() {
  case $(sql 'show replica status' 2>&1) in *'ERROR 1227'*)
    echo "warning: The user $user cannot see the replica status, so an update would not wait for a replica. $LOGIN_ADVICE [not-checked]"
    return;;
  esac
  read_replica_status || return 0
  if [ -n "$status" ] && is_replicating; then
    echo "ok: This replica replicates from $(field Source_Host)."
  elif [ -n "$status" ]; then
    echo "error: This replica does not replicate, so an update would wait for it. $(replication_error) [replication-stopped]"
  elif [ "$(sql "show global variables like 'wsrep_on'" | cut -f2)" = ON ]; then
    echo "error: This server is a member of a Galera cluster, which this policy does not wait for. Use the policy galera-basic. [not-checked]"
  else
    echo "ok: This server has no source."
  fi
}

report_dump_program() {
  for dump_program in mariadb-dump mysqldump; do ! command -v "$dump_program" > /dev/null || return 0; done
  echo "warning: The guardian cannot back up this database, because its image has neither mariadb-dump nor mysqldump. Use volume snapshots, or an image that has one. [cannot-be-backed-up]"
}

if ! log_in || ! describe_server; then report_failed_login; exit 0; fi
echo "ok: The hooks log in as $user."
report_volume "$folder"
# InnoDB cannot start without its system tablespace and its logs, which can be in folders of their own.
sql 'select @@innodb_data_home_dir union select @@innodb_log_group_home_dir union select @@innodb_undo_directory' 2> /dev/null | while read -r other; do
  case $other in '' | NULL | .* | "$folder" | "$folder/") ;; *) [ ! -d "$other" ] || is_persistent "$other" || report_volume "$other";; esac
done
if ! $is_temporary; then report_passwords; fi
report_upgrade
report_dump_program
report_durability
report_replication
