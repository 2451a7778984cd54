# shellcheck shell=sh
# Prints a statement without rows, after which the session of a superuser stays out of the statement log. pgaudit still sees it.
quiet_statement() {
  echo "select 1 where case when current_setting('is_superuser')::bool then set_config('log_statement', 'none', false) ||" \
    "set_config('log_min_duration_statement', '-1', false) || set_config('log_duration', 'off', false) = '' end"
}

# The policy stores a function only once, whereas other lines take room in each script.
prepare_psql() {
  # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
  # shellcheck disable=SC2034 # Not every script uses it.
  TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"

  # In Debian, psql and pg_dump are a Perl script, whose start takes more CPU than a query. With one installed version, it has nothing to choose.
  set -- /usr/lib/postgresql/*/bin
  if [ $# = 1 ] && [ -x "$1/psql" ] && [ "$(command -v psql)" = /usr/bin/psql ]; then PATH=$1:$PATH; fi

  # A backend that waits for a lock does not notice that its client has gone, so each further check would take another connection.
  # lock_timeout applies only after the login. Before that, the title of the process shows the wait. Without grep, the
  # check still gives the right answer, so `guard` can ask for the role before the pod has the programs of inject.shell.
  case ${GUARDIAN_HOOK:-} in role | writes | inspect | monitor | metrics.*) ;; *) return 0;; esac
  export PGOPTIONS="-c lock_timeout=3s ${PGOPTIONS:-}"
  case $(command grep -lE ' postgres \[local\] (authentication|startup) waiting' /proc/[0-9]*/cmdline 2> /dev/null) in *cmdline*cmdline)
    echo "logins time out, because they wait for a lock on a system catalog. Look at pg_locks in a session that is open" >&2
    exit 1;;
  esac
}
prepare_psql
