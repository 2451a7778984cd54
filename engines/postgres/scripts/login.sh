# shellcheck shell=sh
# Without PGUSER and PGPASSWORD, the hooks log in as the superuser that the image's variables name.
. ./setting.sh

. ./psql.sh

# The WAL receiver takes its login from the server's environment. If that lacks one, primary_conninfo ends with STANDBY_LOGIN.
log_in_as_superuser() {
  : "${STANDBY_LOGIN:=}"
  [ -z "${PGUSER:-}" ] || [ -z "${PGPASSWORD:-}" ] || return 0
  find_setting POSTGRES_USER || value=postgres
  export PGUSER="${PGUSER:-$value}"
  find_setting POSTGRES_PASSWORD || true
  export PGPASSWORD="${PGPASSWORD:-$value}" STANDBY_LOGIN=" user=$PGUSER passfile=/guardian/pgpass"
}
log_in_as_superuser

# conninfo_for HOST prints a value for primary_conninfo. It has no password, because PostgreSQL logs that setting whenever it changes.
# While kube-proxy updates its rules, a connection to a Service can be neither forwarded nor refused. The WAL receiver ignores
# connect_timeout, and would wait for two minutes.
conninfo_for() { printf %s "host=$1 tcp_user_timeout=5000$STANDBY_LOGIN"; }
