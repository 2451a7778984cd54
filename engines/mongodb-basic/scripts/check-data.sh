#!/bin/sh
# Keeps MongoDB from starting empty beside its old data, or on half of its files. It changes nothing. The files do not show which versions can open them, and
# mongod itself ends if it cannot.
. ../../shared/old-data.sh

. ../../shared/half-swapped.sh

is_database() { [ -e "$1/WiredTiger" ] && [ -e "$1/_mdb_catalog.wt" ]; }

refuse_any_half_swapped
folder=${GUARDIAN_FOLDER:-${MONGODB_DATA_DIR:-}}
if [ -z "$folder" ] && [ -d /bitnami/mongodb ]; then folder=/bitnami/mongodb/data/db; fi
# A configuration file may name any folder, so the usual one is no evidence.
if [ -n "$folder" ] && would_start_beside_old_data "$folder"; then stop_for_old_data MongoDB "$folder"; fi
{ [ -n "$folder" ] && is_database "$folder"; } || end_if_empty

exit 0
