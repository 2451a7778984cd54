# shellcheck shell=sh
# Prints a URI for each database that accepts connections. Each byte of its name is encoded, so that no name can act as an option.
# A script that includes this file defines `session`.
database_uris() {
  session <<'SQL'
select 'postgresql:///' || regexp_replace(encode(textsend(datname), 'hex'), '..', '%\&', 'g')
  from pg_database, set_config('client_encoding', 'SQL_ASCII', false) where datallowconn and datconnlimit <> -2 order by oid;
SQL
}

# Undoes the time limits and other settings that a role, a database or the configuration sets for applications. Its argument is the major version.
options_without_limits() {
  printf %s '-c statement_timeout=0 -c lock_timeout=0 -c role=none -c default_transaction_read_only=off'
  printf %s ' -c search_path=pg_catalog -c standard_conforming_strings=on'
  [ "$1" -lt 14 ] || printf %s ' -c idle_session_timeout=0'
  [ "$1" -lt 17 ] || printf %s ' -c transaction_timeout=0 -c event_triggers=off'
}
