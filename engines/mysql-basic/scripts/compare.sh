#!/bin/sh
# The task inventory. For a migration, it also prints digests of the data.
set -eu
export LC_ALL=C
. ./client.sh

. ./replication.sh

. ../../shared/backup.sh

. ./catalogue.sh

. ./accounts.sh

. ./events.sh

. ./omissions.sh

. ./inventory.sh

. ./digests.sh

connect
inventory
[ "${GUARDIAN_DIGESTS:-}" != true ] || list_digests
