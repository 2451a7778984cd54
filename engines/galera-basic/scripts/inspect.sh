#!/bin/sh
# Prints what the member is running out of.
set -u
. ../../mysql-basic/scripts/client.sh

. ../../mysql-basic/scripts/replication.sh

. ../../mysql-basic/scripts/shortages.sh

. ../../postgres/scripts/mounts.sh
. ../../shared/stop-signal.sh

# A member that cannot apply a write, as on a full disk, leaves its cluster, and refuses queries until it restarts.
case $(sql "show global status like 'wsrep_cluster_status'; show global variables like 'wsrep_provider'; show global variables like 'wsrep_reject_queries'") in
# A server without Galera calls itself disconnected too.
*wsrep_provider?none?wsrep* | *wsrep_provider?none) ;;
*wsrep_reject_queries?ALL*)
  echo "error: This member rejects all queries. If it has started a second cluster, as \`guardian history\` tells, a restart alone does not help:" \
    "its start script has to join the other pods in place of the bootstrap. [writes-refused]"
  exit 0;;
*Disconnected*)
  echo "error: This member has left its cluster, as it does after a full disk, and does not return by itself. If its volume has room and" \
    "other members are synced, restart it: \`kubectl -n $GUARDIAN_NAMESPACE delete pod $GUARDIAN_POD\`. [replica-disconnected]"
  exit 0;;
esac
folder=$(sql 'select @@datadir') || exit 1
echo 'ok: The member answers.'
report_missed_volume "${folder%/}"
report_stop_signal mysqld mariadbd
report_shortages
