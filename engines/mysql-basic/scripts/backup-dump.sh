#!/bin/sh
# The task dump, for MySQL and MariaDB, also with group replication or Galera. A dump is the SQL of mysqldump for the user's databases,
# together with the accounts, so the usual client can load it, too.
set -eu
export LC_ALL=C
. ./client.sh

. ./replication.sh

. ../../shared/backup.sh

. ./catalogue.sh

. ./accounts.sh

. ./events.sh

. ./omissions.sh

. ./dump.sh

connect
run_dump
