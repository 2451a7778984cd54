#!/bin/bash
# Succeeds if the KRaft controllers have a leader, and each partition has a leader and the in-sync replicas that acks=all needs.
# It produces no message, so it notices neither a slow disk nor a quota. Beyond about 350 partitions, it checks only the controllers.
set -euo pipefail
. ./client.sh
. ./checks.sh

check_writes
