#!/bin/sh
# Has RabbitMQ start without the others.
RABBITMQ_MNESIA_DIR=$RABBITMQ_MNESIA_BASE/$RABBITMQ_NODENAME exec rabbitmqctl force_boot
