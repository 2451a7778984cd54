#!/bin/sh
# Of members that stop together, the last one would go on alone, and acknowledge writes that no other one has. So all send their clients away first.
MYSQL_PWD=$MYSQL_ROOT_PASSWORD mysql --user=root --host=127.0.0.1 --execute='set global offline_mode = on' || exit 0
sleep 1
