#!/bin/sh
# Succeeds if nothing is known to prevent writes: this member is ready in the primary component, is not read-only, rejects no queries,
# and has free space, and no statement has waited 15 s for a commit or a global lock.
# It does not write, because each write would reach every member. So it does not notice a failing disk while no client writes.
. ./client.sh

. ../../mysql/scripts/free-space.sh

status=$(galera_status 2>&1) || fail "The server in $GUARDIAN_POD cannot be asked: $(echo "$status" | tail -n 1)"
[ "$(value wsrep_cluster_status)" = Primary ] ||
  fail "$GUARDIAN_POD has no quorum, because it is not in a primary component. Bring the other pods back: guardian status shows them."
[ "$(value wsrep_ready)" = ON ] || fail "$GUARDIAN_POD has not caught up with the cluster yet. Its log shows the progress."

status=$(sql "show global variables where variable_name in ('datadir', 'read_only', 'wsrep_reject_queries')")
check_free_space "$(value datadir)"
[ "$(value read_only)" = OFF ] || fail "$GUARDIAN_POD is read-only. Unless that is intended, run SET GLOBAL read_only = OFF in it."
[ "$(value wsrep_reject_queries)" = NONE ] || fail "$GUARDIAN_POD rejects all queries. Unless that is intended, run SET GLOBAL wsrep_reject_queries = NONE in it."

blocked=$(sql "select count(*) from information_schema.processlist where command in ('Query', 'Execute') and time >= 15
  and (state in ('Commit', 'Waiting for backup lock', 'Waiting for certification') or info like 'commit%')")
[ "$blocked" = 0 ] ||
  fail "Writes in $GUARDIAN_POD have waited 15 s for a commit or a global lock. Run SHOW PROCESSLIST in it, and look for a slow member in wsrep_flow_control_paused."
