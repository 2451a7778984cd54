# shellcheck shell=sh disable=SC2034 # The other parts of a backup task read the variables.
# The sessions of the backup tasks. The name of a database can have any characters, so these scripts pass it around as an ID: its bytes
# in hexadecimal digits.
id_of() { printf %s "$1" | od -An -v -tx1 | tr -d ' \n'; }
uri_of() { echo "postgresql:///$(echo "$1" | sed 's/../%&/g')"; }
# Prints the name in the quotes of a psql command. With an E in front, that is an SQL string.
quoted() { printf "'%s'" "$(echo "$1" | sed 's/../\\x&/g')"; }
# Prints the name for a message.
name_of() { query "select to_json(E$(quoted "$1")::text)"; }

random_key() { od -An -N16 -tx1 /dev/urandom | tr -d ' \n'; }

# is_among WORD LIST
is_among() {
  for candidate in $2; do [ "$candidate" != "$1" ] || return 0; done
  return 1
}

prepare_sessions() {
  export LC_ALL=C PGCLIENTENCODING=SQL_ASCII PGAPPNAME=stateful-guardian
  POSTGRES=$(id_of postgres) TEMPLATE1=$(id_of template1)
  # `query` connects to this database.
  home=$POSTGRES
}
prepare_sessions

# run_in ID runs standard input. A terse error quotes neither a row nor a statement.
run_in() { psql -XAtqw -v ON_ERROR_STOP=1 -v VERBOSITY=terse -d "$(uri_of "$1")"; }
query_in() { printf '%s\n' "$2" | run_in "$1"; }
query() { query_in "$home" "$1"; }

# Prints the first line of an error without its prefix, and without the text that a syntax error quotes, which may be a password.
cause_of() { first_line "$1" | sed -E 's/^(psql|pg_dump|pg_dumpall):[^ ]* //; s/^(error|ERROR): +//; s/ at or near .*//; s/\.$//'; }

last_line() { printf '%s\n' "$1" | tail -n 1; }

override() { for setting; do PGOPTIONS="${PGOPTIONS:-} -c $setting"; done; }

connect() {
  find_server || true
  unset PGOPTIONS PGSERVICE
  # The login of the other hooks may be that of the application.
  use_login likely
  answer=$(psql -XAtqwc '' 2>&1) || true
  if is_refusal "$answer" && choose_login ask_server; then answer=$(psql -XAtqwc '' 2>&1) || true; fi
  case $answer in *"Peer authentication failed"*) export PGHOST=127.0.0.1;; esac
  # A busy server may take longer to accept a connection than the hooks can wait.
  export PGCONNECT_TIMEOUT=30 PGOPTIONS=''
  version=$(query '\echo :SERVER_VERSION_NUM')
  [ "$version" -ge 130000 ] || fail "The backup tasks need PostgreSQL 13 or newer, and this server has version $((version / 10000)). Use pg_dumpall for it."
  # These options take precedence over the defaults of the server, its databases and its roles.
  override statement_timeout=0 lock_timeout=0 idle_in_transaction_session_timeout=0 default_transaction_read_only=off role=none \
    'default_transaction_isolation=read\ committed' search_path=pg_catalog standard_conforming_strings=on client_min_messages=error \
    quote_all_identifiers=off exit_on_error=off jit=off
  # The hidden server of a migration has no standby that could acknowledge a commit.
  [ "${GUARDIAN_HIDDEN:-}" != true ] || override synchronous_commit=local
  [ "$version" -lt 140000 ] || override idle_session_timeout=0
  [ "$version" -lt 170000 ] || override transaction_timeout=0
  answer=$(query "select current_setting('is_superuser'), pg_is_in_recovery()")
  is_standby=${answer#*|}
  [ "${answer%|*}" = on ] || fail "The user $PGUSER is not a superuser. Set PGUSER and PGPASSWORD in the container to those of one."
  # A trigger on login could write, or reject the session.
  [ "$version" -lt 170000 ] || override event_triggers=off
}
