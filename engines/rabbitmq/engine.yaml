about: RabbitMQ with quorum queues, whose members come and go
versions:
- revision: "1f1c9a9d395dbfe3"
with:
  clientService: {variable: CLIENT_SERVICE, is: Service, example: rabbitmq-client}
needs:
- {variable: RABBITMQ_NODENAME, write: "set it to rabbit@$(POD_NAME).SERVICE.$(POD_NAMESPACE).svc"}
- {variable: RABBITMQ_MNESIA_BASE, write: set it to a folder within the volume}
- {port: 5672, write: let RabbitMQ listen there}
- {word: Parallel, write: "set `podManagementPolicy: Parallel`"}
- {not: RABBITMQ_FORCE_BOOT, write: "remove it, and use the official image as in examples/rabbitmq: Bitnami's start script would form the cluster, too"}
