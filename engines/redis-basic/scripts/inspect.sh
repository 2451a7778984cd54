#!/bin/sh
set -eu
. ../../redis/scripts/client.sh
. ./storage.sh
. ./logins.sh
. ./inspection.sh
# shellcheck disable=SC2119 # It has no further findings.
run_inspection
