# shellcheck shell=sh
# shellcheck disable=SC2154 # accounts.sh sets the variables of an account.
# Prints a finding for each password of the pod. It needs the function `sql`, and `can_query` says whether that works.
. ../../shared/password-remedies.sh

. ./accounts.sh

# Prints what decides a login in the server: `missing`, or a digest of the account's verifier and of when the rules were loaded.
account_state() {
  $can_query || return 0
  _name=$(account_in_sql)
  case $(sql "select exists (select from pg_roles where rolname = $_name), has_table_privilege('pg_authid', 'select')" 2> /dev/null) in
  f*) echo missing;;
  *t) sql "select sha256(convert_to(concat(rolpassword, rolcanlogin, rolvaliduntil, pg_conf_load_time()), 'UTF8')) from pg_authid where rolname = $_name";;
  *f) echo hidden;;
  esac
}

# Sets `outcome`. A login that the server logs as failed is repeated only after a change, or after an hour. If the verifier is hidden from
# the hooks, they cannot see such a change, and wait for ten minutes.
find_outcome() {
  state=$(account_state 2> /dev/null) || state=''
  if [ "$state" = missing ] && ! is_main_account; then outcome=unused; return; fi
  note=${GUARDIAN_DIR:-/guardian}/client-login-$account_variable now=$(date +%s)
  key=$(printf '%s\n' "$(head -n 3 "${data_directory-}/postmaster.pid" 2> /dev/null)" "$state" "$account" "$account_password" | sha256sum | cut -c 1-16)
  if { read -r noted_key noted_until outcome < "$note"; } 2> /dev/null && [ "$noted_key" = "$key" ] && [ "$now" -lt "$noted_until" ]; then return; fi
  outcome=$(try_account)
  case $state in "" | hidden) pause=600;; *) pause=3600;; esac
  case $GUARDIAN_HOOK/$outcome in inspect/rejected | inspect/forbidden | inspect/no-database) { echo "$key $((now + pause)) $outcome" > "$note"; } 2> /dev/null || true;; esac
}

# The server gives the same answer for an account that does not exist.
likely_cause() {
  case $state in
  missing) echo "There is no such account. Go back to the previous user name, or create the account before you continue.";;
  "") echo "The Secret may have changed since the database was created. If the user name has changed, go back to the previous one.";;
  *) echo "The Secret may have changed since the database was created.";;
  esac
}

report_account() {
  find_outcome
  # The hooks may have fallen back on the application's login while the server refused their usual one.
  case "$GUARDIAN_HOOK $outcome $account $account_password" in "inspect accepted ${likely_user:-} ${likely_password:-}") rm -f "$LOGIN_FILE";; esac
  unchecked="warning: The password of $account in $account_source was not checked, because"
  case $outcome in
  accepted) echo "ok: Clients can log in as $account with the password in $account_source.";;
  rejected) echo "error: PostgreSQL rejects the password of $account in $account_source. $(likely_cause) $(password_remedies) [password-rejected]";;
  trusted) echo "$unchecked the server asks for no password at the pod's own address. [not-checked]";;
  forbidden) echo "$unchecked the server's rules do not admit that login from the pod's own address. [not-checked]";;
  no-database) echo "$unchecked the database $account_database, which the pod names for it, does not exist. [not-checked]";;
  unknown) echo "$unchecked it could not be tried at the pod's own address. [not-checked]";;
  esac
}

report_client_logins() { each_account report_account; }
