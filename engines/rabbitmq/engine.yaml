about: RabbitMQ with quorum queues, whose members come and go
supports: RabbitMQ 3.10 to 4.3, whose queues are quorum queues
notes: |
  Each pod joins the cluster before it accepts clients, gets a replica of each queue, and leaves both before a scale-in removes it. When all members
  were down, the one that stopped last starts first. As long as most replicas of a queue have their volumes, no confirmed message is lost.
  The policy has no `writes` check, because RabbitMQ's tools are too slow for one: watch memory and disk alarms in RabbitMQ's own metrics.
level: full
frozen: true
sameDatabaseAs: rabbitmq-basic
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
  - scripts/drill.sh
with:
  clientService: {variable: CLIENT_SERVICE, is: Service, example: rabbitmq-client}
needs:
- variable: RABBITMQ_NODENAME
  write: >-
    for a new cluster, set it to rabbit@$(POD_NAME).SERVICE.$(POD_NAMESPACE).svc, with RABBITMQ_USE_LONGNAME=true. For a running one, set it only to the
    name that the node has now: under another name, it does not find its data
- variable: RABBITMQ_MNESIA_BASE
  write: >-
    set it to the folder that holds the nodes' data now, which is the parent of the data directory in `rabbitmqctl status`. For a new cluster, choose a
    folder below the mount point of the volume
- {port: 5672, write: let RabbitMQ listen there}
- {word: Parallel, write: "set `podManagementPolicy: Parallel`"}
- not: RABBITMQ_FORCE_BOOT
  write: "Bitnami's start script forms the cluster, too. Use this policy only for a StatefulSet with the official image, as in examples/rabbitmq"
