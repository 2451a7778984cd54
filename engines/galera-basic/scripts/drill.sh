#!/bin/sh
# The commands of `guardian drill`, which runs them only in its own copy of the database.
set -eu
. ./status.sh

. ../../mysql-basic/scripts/drill-clients.sh

case $GUARDIAN_HOOK in
drill.list) list_numbers;;
drill.members) read_status && seq "$(field wsrep_cluster_size)";;
esac
