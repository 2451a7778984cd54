#!/bin/sh
# Who stopped last knows of everything that was declared, and saw the fewest members run.
set -eu
seen=$RABBITMQ_MNESIA_BASE/$RABBITMQ_NODENAME/nodes_running_at_shutdown
if [ -e "$seen" ]; then echo "rabbitmq -$(grep -o rabbit@ "$seen" | wc -l)"; else echo none; fi
