#!/bin/sh
# Prints the metric etcd_has_leader.
set -eu
. ./client.sh

knows_a_leader
