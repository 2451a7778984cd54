#!/bin/sh
# Has the server of this pod start the cluster.
set -eu
state=${DATA_FOLDER:=/var/lib/mysql/data}/grastate.dat
# Whoever was left out may have more of the same history, and would keep it when it is back. Without this file, a new history begins, so it has to
# copy everything.
# shellcheck disable=SC2086 # The value is one word, or a list of words.
if [ -n "${GUARDIAN_WITHOUT:-}" ]; then rm -f $state; fi
# shellcheck disable=SC2086 # The value is one word, or a list of words.
if [ -e $state ]; then sed -i 's/^safe_to_bootstrap: 0/safe_to_bootstrap: 1/' $state; fi
touch /run/mysqld/first
