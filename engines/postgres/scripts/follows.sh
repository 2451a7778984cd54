#!/bin/sh
# Prints 1 in the primary and in a standby that streams from it, and otherwise 0.
. ./login.sh

. ./queries.sh
exec psql -d postgres -XAtqc "$FOLLOWS"
