#!/bin/sh
# Galera's history and the number of its last transaction here, from the server's own recovery.
set -eu
data=${DATA_FOLDER:=/var/lib/mysql/data}
# Half a copy of another member's data counts as none.
# shellcheck disable=SC2086 # The value is one word, or a list of words.
if [ ! -d $data/mysql ] || [ -e $data/sst_in_progress ]; then echo none; exit; fi
# Galera writes this if it finds the data to be inconsistent, and during each `alter table`. Of equals, another one is better.
sure=1
# shellcheck disable=SC2086 # The value is one word, or a list of words.
if grep -qs '^uuid: *00000000-' $data/grastate.dat; then sure=0; fi
position=$(galera_recovery)
position=${position#*=}
case $position in 00000000-*) echo none;; *) echo "${position%:*} $((${position##*:} * 2 + sure))";; esac
