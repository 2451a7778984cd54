#!/bin/bash
# Prints `manager` in the elected cluster manager, and otherwise `member`.
set -eu
. ./client.sh
connect || fail "$problem."
ask GET '_cat/cluster_manager?h=node&local=true' || fail "$problem."
if [ "${answer//[[:space:]]/}" = "$node" ]; then echo manager; else echo member; fi
