#!/bin/bash
# If all members stop together, the last one would go on alone, and acknowledge writes that no other member has.
# So each member disconnects its clients first, and waits a moment for the others to do the same.
. ./client.sh

# A server that does not answer has no clients.
sql 'set global offline_mode = on' || exit 0
sleep 1
