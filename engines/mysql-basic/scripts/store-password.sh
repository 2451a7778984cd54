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
    if (MYSQL_PWD=$previous_password && ask_server 'select 1') > /dev/null 2>&1; then MYSQL_PWD=$previous_password; return; fi
    echo "The server rejects the previous password, too." >&2
  fi
  if find_own_password && [ "${name#*ROOT}" = "$name" ]; then own_host=%; else own_host=localhost; fi
  fail "The server accepts no password that $GUARDIAN_POD has for $user. Nothing was changed. $(previous_password_advice)
If that password is lost, mount a Secret with the line ALTER USER '$user'@'$own_host' IDENTIFIED BY 'NEW_PASSWORD'; and start the server once
with --init-file=PATH_OF_THAT_FILE. Then run this task again, and remove the option."
}

# These passwords stay: those of accounts that are only for other hosts, and those that the server accepts, which it may refuse to set again.
plan_change() {
  accounts=$(list_accounts "$1" 2> /dev/null) || { plan_own_change "$@"; return; }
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
  for host in $hosts; do
    statements_to_run="$statements_to_run set password for $(quoted "$1")@$(quoted "$host") = $(as_password "$2");"
  done
  changed="$changed $(printable "$1")"
}

# If the image has made up root's password, the hooks log in as the application, which can change only its own.
plan_own_change() {
  [ "$1" = "$user" ] || fail "The user $user cannot change the password of $1. Nothing was changed. $LOGIN_ADVICE"
  [ "$2" != "$MYSQL_PWD" ] || return 0
  statements_to_run="set password = $(as_password "$2");" changed=" $(printable "$1")" is_privileged=false
}

# SET PASSWORD keeps the account's plugin, and the binary log gets only the hash.
as_password() { if [ "$product" = MariaDB ]; then printf 'password(%s)' "$(quoted "$1")"; else quoted "$1"; fi; }

quoted() { printf "'%s'" "$(printf '%s\n' "$1" | sed "s/[\\\\']/\\\\&/g")"; }

# MariaDB's query logs would get the passwords. Reloading the privileges ends the blocks that failed logins have caused.
run_changes() {
  no_logs=''
  if [ "$product" = MariaDB ]; then
    no_logs=', slow_query_log = 0'
    if $is_privileged || [ "$(ask_server 'select @@general_log + 0')" != 0 ]; then no_logs="$no_logs, sql_log_off = 1"; fi
  fi
  if $is_privileged; then statements_to_run="$statements_to_run flush local privileges;"; fi
  outcome=$(printf '%s\n' "set sql_mode = ''$no_logs;" "$statements_to_run" |
    client --host=localhost --protocol=socket ${socket:+"--socket=$socket"} --default-character-set=utf8mb4 --binary-mode 2>&1) ||
    fail "The server has refused the change with error $(error_code "$outcome"). Check its rules for passwords, and the privileges of $user."
}

take_previous_password
forget_failures
log_in || log_in_with_previous_password
describe_server
read_replica_status
if $is_temporary; then fail "The server in $GUARDIAN_POD is still being set up. Nothing was changed."; fi
if [ -n "$status" ] || is_read_only; then fail "$GUARDIAN_POD is a replica, or read-only. Run this task in the primary. Nothing was changed."; fi

address=$(own_address) statements_to_run='' changed='' lacking='' is_privileged=true
for_each_password plan_change
if [ -n "$changed" ]; then
  run_changes
  forget_failures
  printf '%s\n' "The server has stored this pod's password for:$changed."
fi
[ -z "$lacking" ] || fail "The server has no account with a password for:$lacking. Create it with CREATE USER and GRANT, or remove its variables from the pod."
[ -n "$changed" ] || echo "The server already accepts the passwords that this pod has."
