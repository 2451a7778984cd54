#!/bin/sh
# Prints a token that names the creation of the data. It comes from the content of the volume, so restarts, upgrades and restores keep it.
set -eu
. ./client.sh

. ./session.sh

. ./creation.sh

if ! log_in || ! describe_server || $is_temporary; then exit 0; fi
if [ "$product" = MariaDB ]; then token=$(mariadb_token); else token=$(mysql_token); fi
case $token in '' | NULL) ;; *) echo "created: $token";; esac
