#!/bin/sh
# A pod keeps its `init` and `preStop` until its template changes, and those of 0.4.0 write a primary_conninfo without a timeout.
# As a metric, this prints 1 in a standby that streams with such a setting. As a task, it adds the timeout.
set -eu
: "${PRIMARY_SERVICE:=postgres-primary}"
. ./client.sh
. ./queries.sh
. ./replication.sh

# with_option CONNINFO OPTION
with_option() {
  case $1 in postgres*://*\?*) printf %s "$1&$2";; postgres*://*) printf %s "$1?$2";; *) printf %s "$1 $2";; esac
}

# can_connect CONNINFO. A running WAL receiver survives a change of the password, but a new one would not get in.
can_connect() (
  if [ -n "$STANDBY_LOGIN" ]; then unset PGPASSWORD; fi
  psql -w -XAtqc IDENTIFY_SYSTEM "$(with_option "$1" replication=true)" > /dev/null
)

lacks_timeout=$(sql "select ($(streams_without_timeout))::int")
case $GUARDIAN_HOOK in metrics.*) echo "$lacks_timeout"; exit 0;; esac
[ "$lacks_timeout" = 1 ] || exit 0
# A script of the user may have written other options, which stay. A password must go, because PostgreSQL logs the changed setting.
kept=$(sql "select setting from current_setting('primary_conninfo') setting where setting !~ 'password|:[^/]*@'")
if [ -n "$kept" ]; then conninfo=$(with_option "$kept" tcp_user_timeout=5000); else conninfo=$(conninfo_for "$PRIMARY_SERVICE"); fi
can_connect "$conninfo" || fail "This standby could not log in to the primary again, so its primary_conninfo stays without a timeout"
# The lock keeps this from connecting a standby again that a failover has just cut off.
psql -XAtq -v ON_ERROR_STOP=1 -v "conninfo=$conninfo" > /dev/null << EOF
$(lock_conninfo);
select format('alter system set primary_conninfo = %L', :'conninfo') where $(streams_without_timeout) \gexec
select pg_reload_conf();
EOF
echo "The WAL receiver now gives up on a connection that the network neither forwards nor refuses."
