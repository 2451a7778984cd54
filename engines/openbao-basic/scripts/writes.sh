#!/bin/sh
# A write would need a token. So this checks that a server is unsealed and active, which with Raft means that a majority follows it.
set -eu
. ./client.sh
read_state || fail "$NO_ANSWER"
case $role in
sealed) fail "$(why_sealed)";;
standby) fail "$GUARDIAN_POD is a standby. With Raft, a server becomes active only if a majority of the pods is unsealed";;
esac
