#!/bin/sh
# Makes the server accept the passwords that this pod has. psql sends only their hashes, and the session logs no statement.
set -eu
. ./accounts.sh

. ./client.sh

MARK='# Added by stateful-guardian for the task store-password.'

# write_rules [RULE] puts the rule in front of pg_hba.conf, or removes it, and has the server read that file.
write_rules() {
  cp -p "$rules" "$rules.guardian" && { [ $# = 0 ] || echo "$1 $MARK"; grep -avF "$MARK" "$rules"; } > "$rules.guardian" &&
    mv "$rules.guardian" "$rules" && kill -HUP "$(head -n 1 "$data_directory/postmaster.pid")"
}

close_socket() {
  rm -f "$rules.guardian"
  if grep -qsF "$MARK" "$rules"; then write_rules || fail "Remove the first line of $rules, which lets everyone in the pod log in, and run: pg_ctl reload"; fi
}

# Some images demand a password even on the Unix socket. That rule is lifted while this task runs. It never affects the network.
open_socket() {
  case $PGHOST in [/]*) ;; *) return 1;; esac
  write_rules 'local postgres all trust' 2> /dev/null || return 1
  for _ in 1 2 3 4 5; do
    sleep 1
    if find_superuser_login; then return 0; fi
  done
  return 1
}

fail_if_user_is_missing() {
  use_login likely
  case $(ask_server 'select 1' 2>&1) in *"role \"$PGUSER\" does not exist"*) ;; *) return 1;; esac
  fail "There is no account $PGUSER, so nothing was stored. An image creates its account only with the database. Go back to the previous user name."
}

store_account() {
  [ "$(try_account)" != accepted ] || { echo "The server already accepts the password of $account."; return; }
  kind=$(ask_server "select case when rolpassword like 'md5%' then 'md5' else current_setting('password_encryption') end from pg_authid where rolname = $(account_in_sql)")
  if [ -z "$kind" ]; then
    if is_main_account; then problem="There is no account $account. Create it, or go back to the previous user name."; fi
  # The psql of PostgreSQL 13 reads 99 bytes.
  elif has_line_break || { [ "$(printf %s "$account_password" | wc -c)" -gt 99 ] && [ "$(cat "$data_directory/PG_VERSION")" -lt 14 ]; }; then
    problem="The password in $account_source has a line break, or is too long for psql. Choose another one."
  else
    _output=$(printf '%s\n' "$account_password" "$account_password" |
      PGOPTIONS="$PGOPTIONS -c password_encryption=$kind" psql -h "$host" -Xqw -v VERBOSITY=terse -v "account=$account" -c '\password :"account"' 2>&1) ||
      fail "The password of $account was not stored: $(printf '%s\n' "$_output" | tail -n 1)"
    echo "The password of $account is now the one in $account_source."
    [ "$(try_account)" != rejected ] || problem="The server still rejects the password of $account. Check its VALID UNTIL, and the method in pg_hba.conf."
  fi
}

find_server || fail "PostgreSQL does not run in this container."
rules=$(sed -n 's/.*"\(--\)\{0,1\}hba[_-]file=\([^"]*\)".*/\2/p' "$data_directory/postmaster.opts")
: "${rules:=$data_directory/pg_hba.conf}"
trap close_socket EXIT
trap 'exit 1' HUP INT TERM
find_superuser_login || open_socket || fail_if_user_is_missing ||
  fail "No superuser can log in, and $rules cannot be changed for that. Nothing was stored. Put the line \`local all all trust\` at the top of the server's pg_hba.conf, run \`pg_ctl reload\` in the container, and run this task again. Then remove the line, and reload again."
case $(psql -XAtqwc '' 2>&1) in *"Peer authentication failed"*) host=127.0.0.1;; *) host=$PGHOST;; esac
[ "$(ask_server 'select pg_is_in_recovery()')" = f ] || fail "This pod is a standby. Run the task in the primary."

# The standbys may be locked out, too, so the commit does not wait for them.
export PGOPTIONS='-c synchronous_commit=local -c default_transaction_read_only=off -c log_statement=none -c log_min_error_statement=panic'
PGOPTIONS="$PGOPTIONS -c log_min_duration_statement=-1 -c log_min_duration_sample=-1 -c log_transaction_sample_rate=0"
PGOPTIONS="$PGOPTIONS -c pg_stat_statements.track_utility=off -c pgaudit.log=none -c lock_timeout=10s"
problem=''
each_account store_account
rm -f "${GUARDIAN_DIR:-/guardian}/client-login-"* "$REFUSAL_FILE"
[ -z "$problem" ] || fail "$problem"
