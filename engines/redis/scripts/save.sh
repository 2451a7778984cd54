#!/bin/sh
# Writes a snapshot before the server stops, also if it has no save points.
set -eu
. ./client.sh
cli save
