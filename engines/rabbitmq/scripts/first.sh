#!/bin/sh
# Lets the node with the newest metadata boot without waiting for the others.
set -eu
. ./client.sh

has_data || fail "$node_folder is empty or missing, so this node cannot start the cluster. Check RABBITMQ_MNESIA_BASE and the volume mount."
RABBITMQ_MNESIA_DIR=$node_folder rabbitmqctl force_boot
