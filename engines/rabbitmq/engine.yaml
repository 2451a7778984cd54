about: RabbitMQ with quorum queues, whose members come and go
supports: RabbitMQ 3.10 to 4.3, whose queues are quorum queues
notes: |
  Each pod joins the cluster before it accepts clients, gets a replica of each queue, and leaves both before a scale-in removes it. When all members
  were down, the one that stopped last starts first. As long as most replicas of a queue have their volumes, no confirmed message is lost.
manifest:
  name: rabbitmq-policy
  statefulSet: rabbitmq
  scripts:
  - scripts/add.sh
  - scripts/alive.sh
  - scripts/position.sh
  - scripts/first.sh
  - scripts/grow.sh
  - scripts/remove.sh
  - scripts/spread.sh
  - scripts/stop.sh
versions:
- revision: "1f1c9a9d395dbfe3"
  released: c4d6d36246fc9545d9eadb4d5286e05248a62fa2e15d38445c3562d57cf98d16
with:
  clientService: {variable: CLIENT_SERVICE, is: Service, example: rabbitmq-client}
needs:
- {variable: RABBITMQ_NODENAME, write: "set it to rabbit@$(POD_NAME).SERVICE.$(POD_NAMESPACE).svc"}
- {variable: RABBITMQ_MNESIA_BASE, write: set it to a folder within the volume}
- {port: 5672, write: let RabbitMQ listen there}
- {word: Parallel, write: "set `podManagementPolicy: Parallel`"}
- {not: RABBITMQ_FORCE_BOOT, write: "remove it, and use the official image as in examples/rabbitmq: Bitnami's start script would form the cluster, too"}
