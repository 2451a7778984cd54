#!/bin/sh
# Prints what the member is running out of.
set -u
. ../../mysql-basic/scripts/client.sh

. ../../mysql-basic/scripts/replication.sh

. ../../mysql-basic/scripts/shortages.sh

folder=$(sql 'select @@datadir') || exit 1
echo 'ok: The member answers.'
report_shortages
