# shellcheck shell=sh
# In Debian, psql and pg_dump are a Perl script, whose start takes more CPU than a query. With one installed version, it has nothing to choose.
bypass_wrapper() {
  set -- /usr/lib/postgresql/*/bin
  if [ $# = 1 ] && [ -x "$1/psql" ] && [ "$(command -v psql)" = /usr/bin/psql ]; then PATH=$1:$PATH; fi
}
bypass_wrapper

# A backend that waits for a lock does not notice that its client was killed, so each further check would take another connection.
case ${GUARDIAN_HOOK:-} in role | writes | inspect | monitor | metrics.*) export PGOPTIONS="-c lock_timeout=3s ${PGOPTIONS:-}";; esac
