#!/bin/bash
# Prints the role, or as a metric the time of the last write.
set -eu

. ./wire.sh

if [ "$GUARDIAN_HOOK" != role ]; then
  date_field lastWriteDate || fail "$GUARDIAN_POD has no oplog yet."
elif is_true isWritablePrimary && find_field 07 electionId; then
  # The electionId ends with the term of the primary.
  echo "primary $((16#${value[8]}${value[9]}${value[10]}${value[11]}))"
elif is_true secondary; then
  echo secondary
else
  echo other
fi
