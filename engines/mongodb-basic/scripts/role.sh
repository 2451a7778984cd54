#!/bin/bash
# Prints `secondary`, `arbiter` or `other`. The primary adds its term: `primary 3`. A standalone server counts as a primary.
set -eu
. ./client.sh

require_hello
if is_temporary_server; then
  echo other
elif is_standalone; then
  echo primary
elif is_true isWritablePrimary && find_field 07 electionId; then
  # The electionId ends with the term.
  echo "primary $((16#${value:24:2}${value:27:2}${value:30:2}${value:33:2}))"
elif is_true secondary; then
  echo secondary
elif is_true arbiterOnly; then
  echo arbiter
else
  echo other
fi
