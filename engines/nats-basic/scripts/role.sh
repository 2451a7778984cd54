#!/bin/sh
# Prints `leader` in the server that leads JetStream's metadata, and otherwise `follower`. Each stream has a leader of its own.
set -eu
. ./client.sh
. ./checks.sh

print_role
