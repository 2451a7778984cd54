# shellcheck shell=sh
. ./login.sh
psql_defaults() { export PGDATABASE=postgres PGCONNECT_TIMEOUT="${PGCONNECT_TIMEOUT:-3}"; }
psql_defaults
sql() { psql -XAtqc "$1"; }
sql_on() { timeout 20 psql -h "$1" -XAtqc "$2"; }
fail() { echo "$1" >&2; exit 1; }
