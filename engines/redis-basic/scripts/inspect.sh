#!/bin/sh
set -eu
. ../../redis/scripts/client.sh
. ./storage.sh
. ./logins.sh
. ./inspection.sh
run_inspection
