# shellcheck shell=sh
. ./login.sh
export PGDATABASE=postgres PGCONNECT_TIMEOUT="${PGCONNECT_TIMEOUT:-3}"
# This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
# shellcheck disable=SC2034 # Not every script uses it.
TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"
sql() { psql -XAtqc "$1"; }
sql_on() { timeout 20 psql -h "$1" -XAtqc "$2"; }
fail() { echo "$1" >&2; exit 1; }
