#!/bin/sh
# Prints one line per database, such as `db0 5`: the value of the label, then the number.
set -eu
. ./client.sh
info=$($REDIS_CLI info keyspace)
# redis-cli succeeds even if Redis answers with an error, for example because it wants a password.
case $info in "# Keyspace"*) ;; *) echo "$info" >&2; exit 1;; esac
echo "$info" | awk -F'[:=,]' '/^db/ {print $1, $3}'
