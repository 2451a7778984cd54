#!/bin/sh
# Gives each queue a replica in this pod. A queue takes one at a time, and the tool may end without an error if another pod was first. Every queue has
# one when there is nothing left to do.
set -eu
for _ in 1 2 3 4 5; do
  added=$(rabbitmq-queues -q grow "$RABBITMQ_NODENAME" all)
  if [ -z "$added" ]; then exit 0; fi
done
echo "$added" >&2
exit 1
