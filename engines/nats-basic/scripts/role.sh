#!/bin/sh
# Prints `leader` in the server that leads JetStream's metadata, and otherwise `follower`. Each stream has a leader of its own.
set -eu
. ./client.sh
read_state
if [ "$leader" = "$own_name" ]; then echo leader; else echo follower; fi
