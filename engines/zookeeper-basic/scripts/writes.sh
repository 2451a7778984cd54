#!/bin/bash
# Succeeds if the ensemble accepts writes through this server. It opens a session and closes it again. Both are transactions, which the leader and a
# majority have to log, and they leave no znode. With localSessionsEnabled, this only proves that the server has a leader.
set -eu
. ./client.sh
. ./session.sh
. ./checks.sh

check_writes
