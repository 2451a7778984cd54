#!/bin/bash
# Tests what the policy assumes, for `guardian check`. It changes nothing.
set -eu
. ./client.sh
. ./mongosh.sh
. ./documents.sh
. ./passwords.sh
. ../../shared/findings.sh
. ../../postgres/scripts/mounts.sh
# shellcheck disable=SC2034 # The included files read the variable.
may_write=false

check_backup_tools() {
  local tool missing=''
  for tool in mongosh mongodump mongorestore; do
    command -v $tool > /dev/null || missing+="${missing:+ and }$tool"
  done
  [ -z "$missing" ] ||
    warning "The guardian cannot back up this database, because its image lacks $missing. Use volume snapshots, or an image of MongoDB 5.0 or later that has its tools. [cannot-be-backed-up]"
}

check_storage() {
  local folder
  folder=$(setting dbpath storage.dbPath)
  folder=$(server_path "${folder:-/data/db}")
  if [ -d "$folder" ]; then report_volume "$folder"; else
    warning "The data should be in $folder, but the hooks cannot see that folder. Make sure that it is on a PersistentVolume. [not-checked]"
  fi
  if [ "$(setting nojournal)" = true ] || [ "$(setting storage.journal.enabled)" = false ]; then
    warning "The journal is off, so a crash loses acknowledged writes. Switch it on. [loses-writes]"
  fi
}

check_replication() {
  if is_true isWritablePrimary; then
    ok "This member is the primary."
  elif ! is_true secondary; then
    error "This member is neither primary nor secondary. See its state before you restart any: rs.status() [member-unhealthy]"
  elif last_write_of_primary > /dev/null; then
    ok "This member is a secondary, and the hooks reach its primary."
  else
    error "This secondary knows no primary, or the hooks cannot connect to it, so rejoin would wait. See rs.status(), and the NetworkPolicies. [not-checked]"
  fi
}

check_switchover() {
  local electable
  command -v mongosh > /dev/null || last_error "The switchover needs mongosh. Use an image that has it, or add \`without: [switchover]\` to the policy. [not-checked]"
  # shellcheck disable=SC2016 # mongosh reads this text.
  electable=$(run_mongosh '
    const { members } = thisMember().getDB("admin").runCommand({ replSetGetConfig: 1 }).config;
    print(members.filter(member => member.priority > 0 && !member.arbiterOnly).length);' 2>&1) ||
    last_error "The switchover cannot log in (${electable##*$'\n'}). $login_advice [not-checked]"
  if [ "${electable##*$'\n'}" = 1 ]; then
    error "Only one member can become the primary, so a switchover fails. Raise the priority of another, or add \`without: [switchover]\` to the policy. [not-checked]"
  else
    ok "The switchover can log in, and several members can become the primary."
  fi
}

find_server || last_error "No process mongod runs in this container. Set \`container\` in the policy to the one with the server. [not-checked]"
send_hello "$host" "$port" || last_error "mongod does not answer on port $port.$(tls_advice) [not-checked]"
ok "The hooks reach mongod on port $port."
if is_true arbiterOnly; then
  ok "This member is an arbiter, which has no data."
  exit 0
fi
check_storage
check_backup_tools
if has_its_data; then (report_passwords); fi
if ! is_standalone; then
  check_replication
  if ((GUARDIAN_REPLICAS > 1)); then check_switchover; fi
elif ((GUARDIAN_REPLICAS > 1)); then
  error "This server is standalone, so the $GUARDIAN_REPLICAS pods do not share their data. Let the chart create a replica set. [pods-not-clustered]"
fi
