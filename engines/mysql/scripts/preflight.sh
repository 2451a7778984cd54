#!/bin/bash
# Tests what the policy assumes, and prints one line for each assumption. It changes nothing.
if [ -z "${MYSQL_ROOT_PASSWORD:-}" ] && [ ! -s "${MYSQL_ROOT_PASSWORD_FILE:-}" ]; then
  echo "error: The password of root is unknown. Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container."
  exit 0
fi
. ./client.sh
. ./password.sh

. ../../postgres/scripts/mounts.sh

# Ends the script if the login fails, because nothing else can be tested then.
report_login() {
  local message
  if ! message=$(sql 'select 1' 2>&1); then
    echo "error: The hooks cannot log in as root on port $port. Check MYSQL_ROOT_PASSWORD, and name another port in MYSQL_TCP_PORT. ${message##*$'\n'}"
    exit 0
  elif ! message=$(sql 'select 1' "$GUARDIAN_POD" 2>&1); then
    echo "error: Other members cannot log in as root. Create the account root@'%' with the same password and all privileges. ${message##*$'\n'}"
  elif ! message=$(check_password_length "Change it with ALTER USER and in the Secret." 2>&1); then
    echo "error: $message"
  else
    echo "ok: The hooks log in as root, also over the network."
  fi
}

report_data_directory() {
  local directory expected=${DATA_FOLDER:-/var/lib/mysql/data}
  directory=$(sql 'select @@datadir')
  if [ "${directory%/}" = "${expected%/}" ]; then
    report_volume "${directory%/}"
  else
    echo "error: The server has its data in ${directory%/}, but the hooks look in $expected. Set with.dataFolder to ${directory%/}."
  fi
}

# report_query CONDITION GOOD BAD prints one of two lines.
report_query() {
  if [ "$(sql "select $1" 2> /dev/null)" = 1 ]; then echo "$2"; else echo "$3"; fi
}

report_login
report_data_directory
report_query '@@innodb_flush_log_at_trx_commit = 1 and @@sync_binlog = 1' "ok: MySQL flushes each commit to disk." \
  "warning: If all members crash together, acknowledged commits can be lost. Set innodb_flush_log_at_trx_commit and sync_binlog to 1."
if [ "$(sql "select count(*) from performance_schema.replication_group_members where member_id = @@server_uuid" 2> /dev/null)" != 1 ]; then
  echo "error: This server is not a member of a replication group. For MySQL without group replication, use the policy mysql-basic."
  exit 0
fi
report_query '@@group_replication_single_primary_mode and not @@group_replication_start_on_boot' "ok: The group has one primary, and nothing else starts it." \
  "error: The policy starts the group itself, with one primary. Turn group_replication_start_on_boot off, and group_replication_single_primary_mode on."
report_query "@@group_replication_communication_stack = 'MYSQL'" "ok: The members talk to each other on the port of the server." \
  "error: The hooks have the members talk to each other on the port of the server. Set group_replication_communication_stack to MYSQL in all members."
report_query "count(*) from information_schema.plugins where plugin_name = 'clone' and plugin_status = 'ACTIVE'" "ok: A new member can clone this one." \
  "error: A new member could not copy the data. Load the plugin mysql_clone.so."
