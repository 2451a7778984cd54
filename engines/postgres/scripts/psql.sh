# shellcheck shell=sh
# In Debian, psql and pg_dump are a Perl script, whose start takes more CPU than a query. With one installed version, it has nothing to choose.
bypass_wrapper() {
  set -- /usr/lib/postgresql/*/bin
  if [ $# = 1 ] && [ -x "$1/psql" ] && [ "$(command -v psql)" = /usr/bin/psql ]; then PATH=$1:$PATH; fi
}
bypass_wrapper

# A backend that waits for a lock does not notice that its client has gone, so each further check would take another connection.
# lock_timeout applies only after the login. Before that, the title of the process shows the wait.
avoid_waiting_backends() {
  export PGOPTIONS="-c lock_timeout=3s ${PGOPTIONS:-}"
  case $(grep -lE ' postgres \[local\] (authentication|startup) waiting' /proc/[0-9]*/cmdline 2> /dev/null) in *cmdline*cmdline)
    echo "logins time out, because they wait for a lock on a system catalog. Look at pg_locks in a session that is open" >&2
    exit 1;;
  esac
}
case ${GUARDIAN_HOOK:-} in role | writes | inspect | monitor | metrics.*) avoid_waiting_backends;; esac
