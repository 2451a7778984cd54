#!/bin/sh
# Makes the server accept the passwords that this pod has for root and for the application. It creates no account, and changes no privilege.
# The account for replication keeps its password, because each replica has stored the old one.
set -eu
. ./client.sh

. ./replication.sh

. ./session.sh

. ./passwords.sh

log_in_with_previous_password() {
  is_rejection "$code" || fail "The server in $GUARDIAN_POD does not answer (ERROR ${code:-2000}). Nothing was changed."
  if [ -n "$previous_password" ]; then
    MYSQL_PWD=$previous_password
    if ask_server 'select 1' > /dev/null 2>&1; then return; fi
    echo "The server rejects the previous password, too." >&2
  fi
  fail "The server accepts no password that $GUARDIAN_POD has for $user. Nothing was changed. $(previous_password_advice)
If that password is lost, mount a Secret with the line ALTER USER '$user'@'localhost' IDENTIFIED BY 'NEW_PASSWORD'; and start the server once
with --init-file=PATH_OF_THAT_FILE. Then run this task again, and remove the option."
}

# These passwords stay: those of accounts that are only for other hosts, and those that the server accepts, which it may refuse to set again.
plan_change() {
  accounts=$(list_accounts "$1") || fail "The user $user cannot read the accounts. Nothing was changed. $LOGIN_ADVICE"
  is_concerned="host in ('localhost', '127.0.0.1', '::1') or $(covers_address)"
  if [ -z "$(obstacle_in "$accounts")" ] && [ "$(try_password "$1" "$2")" = 0 ]; then
    # Only root's account for the socket can still have another password.
    if [ "$1" != "$user" ] || [ "$2" = "$MYSQL_PWD" ]; then return; fi
    is_concerned="host = 'localhost'"
  fi
  hosts=$(ask_server "select host from mysql.user where cast(user as binary) = $(as_bytes "$1") and $HAS_PASSWORD and ($is_concerned)")
  if [ -z "$hosts" ]; then
    lacking="$lacking $(printable "$1")"
    return
  fi
  # SET PASSWORD keeps the account's plugin, and the binary log gets only the hash.
  if [ "$product" = MariaDB ]; then password="password($(quoted "$2"))"; else password=$(quoted "$2"); fi
  for host in $hosts; do
    statements_to_run="$statements_to_run set password for $(quoted "$1")@$(quoted "$host") = $password;"
  done
  changed="$changed $(printable "$1")"
}

quoted() { printf "'%s'" "$(printf '%s\n' "$1" | sed "s/[\\\\']/\\\\&/g")"; }

# MariaDB's query logs would get the passwords. Reloading the privileges ends the blocks that failed logins have caused.
run_changes() {
  if [ "$product" = MariaDB ]; then no_logs=', sql_log_off = 1, slow_query_log = 0'; else no_logs=''; fi
  outcome=$(printf '%s\n' "set sql_mode = ''$no_logs;" "$statements_to_run" 'flush local privileges;' |
    client --host=localhost --protocol=socket ${socket:+"--socket=$socket"} --default-character-set=utf8mb4 --binary-mode 2>&1) ||
    fail "The server has refused a password with error $(error_code "$outcome"). Compare it with the server's rules for passwords, and run guardian check."
}

take_previous_password
forget_failures
log_in || log_in_with_previous_password
describe_server
read_replica_status
if $is_temporary; then fail "The server in $GUARDIAN_POD is still being set up. Nothing was changed."; fi
if [ -n "$status" ] || is_read_only; then fail "$GUARDIAN_POD is a replica, or read-only. Run this task in the primary. Nothing was changed."; fi

address=$(own_address) statements_to_run='' changed='' lacking=''
for_each_password plan_change
if [ -n "$changed" ]; then
  run_changes
  forget_failures
  printf '%s\n' "The server has stored this pod's password for:$changed."
fi
[ -z "$lacking" ] || fail "The server has no account with a password for:$lacking. Create it with CREATE USER and GRANT, or remove its variables from the pod."
[ -n "$changed" ] || echo "The server already accepts the passwords that this pod has."
