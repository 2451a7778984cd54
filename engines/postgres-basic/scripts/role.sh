#!/bin/sh
# Prints `replica`, or `primary` with the timeline.
set -eu
. ./client.sh

timeline=$(sql "$TIMELINE")
if [ "$timeline" = 0 ]; then echo replica; else echo "primary $timeline"; fi
