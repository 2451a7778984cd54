#!/bin/sh
# Succeeds if nothing is known to prevent writes: this member is ready in the primary component, is not read-only, rejects no queries,
# and has free space, and no statement has waited 15 s for a commit or a global lock. It does not write, because each write would reach every member.
set -eu
. ./status.sh

. ../../mysql/scripts/free-space.sh

read_status || fail "the server cannot be asked: $(last_line "$status")"
has_quorum || fail "the member has no quorum, because it is not in a primary component. Bring the other pods back: guardian status shows them"
[ "$(field wsrep_ready)" = ON ] || fail "the member has not caught up with the cluster yet. Its log shows the progress"

status=$(sql "show global variables where variable_name in ('datadir', 'read_only', 'wsrep_reject_queries');
  select 'blocked', count(*) $BLOCKED_WRITES" 2>&1) ||
  fail "the server rejects queries: $(last_line "$status")"
check_free_space "$(field datadir)"
[ "$(field read_only)" = OFF ] || fail "the member is read-only. Unless that is intended, run SET GLOBAL read_only = OFF in it"
[ "$(field wsrep_reject_queries)" = NONE ] || fail "the member rejects all queries. Unless that is intended, or it has started a second cluster, run SET GLOBAL wsrep_reject_queries = NONE in it"
[ "$(field blocked)" = 0 ] ||
  fail "writes have waited 15 s for a commit or a global lock. Run SHOW PROCESSLIST, and look for a slow member in wsrep_flow_control_paused"
