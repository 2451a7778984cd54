#!/bin/bash
# Succeeds if nothing is known to prevent writes: this member is the primary, reaches a majority, is neither read-only nor in offline mode,
# and has free space, and no statement has waited 15 s for a commit or a global lock.
# It does not write, because each write would add to the binary log of every member. So it does not notice a failing disk while no client writes.
. ./client.sh
. ./members.sh
. ./free-space.sh

role=$(own_role 2>&1) || fail "The server in $GUARDIAN_POD cannot be asked: ${role##*$'\n'}"
case $role in
  *primary) ;;
  *minority) fail "$GUARDIAN_POD has no quorum, because it reaches no majority of the group. Bring the other pods back: guardian status shows them.";;
  *) fail "$GUARDIAN_POD is not the primary of the group, but $role. Run guardian status to see what the members wait for.";;
esac

answer=$(sql "select @@read_only, @@offline_mode,
  (select count(*) from performance_schema.processlist
     where time >= 15 and state in ('waiting for handler commit', 'Waiting for commit lock', 'Waiting for global read lock')), @@datadir")
read -r read_only offline_mode blocked folder <<< "$answer"

check_free_space "$folder"
[ "$read_only" = 0 ] || fail "The primary $GUARDIAN_POD is read-only. Unless that is intended or an election has just ended, run SET GLOBAL read_only = OFF in it."
[ "$offline_mode" = 0 ] || fail "The primary $GUARDIAN_POD is in offline mode. Unless its pod is stopping, run SET GLOBAL offline_mode = OFF in it."
[ "$blocked" = 0 ] || fail "Writes in $GUARDIAN_POD have waited 15 s for a commit or a global read lock. Run SHOW PROCESSLIST in it to see what blocks them."
