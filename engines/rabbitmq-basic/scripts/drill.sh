#!/bin/bash
# The drill of the policy `rabbitmq`, with the default user in the variables that other images have, too.
. ./client.sh

RABBITMQ_DEFAULT_USER=$(first_secret RABBITMQ_DEFAULT_USER RABBITMQ_USERNAME)
RABBITMQ_DEFAULT_PASS=$(first_secret RABBITMQ_DEFAULT_PASS RABBITMQ_PASSWORD)

# The client declares its queues as soon as the first node answers, and the policy adds no replicas on nodes that join later.
if [ "$GUARDIAN_HOOK" = drill.members ]; then
  require_server
  evaluate_anyhow '[rabbit_quorum_queue:grow(Node, <<".*">>, <<"^guardian-(drill|filler)$">>, all) || Node <- '"$connected"'], "ok"' > /dev/null ||
    fail "RabbitMQ in $GUARDIAN_POD has not added replicas to the queues of the drill."
fi

. ../../rabbitmq/scripts/drill.sh
