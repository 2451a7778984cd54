#!/bin/bash
# The drill of the policy `rabbitmq`, with the default user in the variables that other images have, too.
. ../../shared/pod.sh

RABBITMQ_DEFAULT_USER=$(first_secret RABBITMQ_DEFAULT_USER RABBITMQ_USERNAME)
RABBITMQ_DEFAULT_PASS=$(first_secret RABBITMQ_DEFAULT_PASS RABBITMQ_PASSWORD)

. ../../rabbitmq/scripts/drill.sh
