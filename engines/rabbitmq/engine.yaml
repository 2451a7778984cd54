about: RabbitMQ with quorum queues, whose members come and go
supports: RabbitMQ 3.10 to 4.3, whose queues are quorum queues
notes: |
  Each pod joins the cluster before it accepts clients, gets a replica of each queue, and leaves both before a scale-in removes it. When all members
  were down, the one that stopped last starts first. As long as most replicas of a queue have their volumes, no confirmed message is lost.
  The policy has no `writes` check, because RabbitMQ's tools are too slow for one: watch memory and disk alarms in RabbitMQ's own metrics.
level: full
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
versions:
- revision: "1f1c9a9d395dbfe3"
  released: c4d6d36246fc9545d9eadb4d5286e05248a62fa2e15d38445c3562d57cf98d16
  harm: can delete the only replicas of a queue, and lets a restored volume outvote confirmed messages
- revision: "a7e23a7b2422f698"
  released: 36d934b5320b1a7f1ad9580d1b3b7cf000f24d547aaba56c153cca2d0e510857
  corrects: data is deleted only once every queue has a majority without it, and rejoin waits until the replicas have caught up
  worksBeside: [1]
- revision: "becb8b299e1b92c0"
  released: 0d4aff28dd23b844f02e3c46bfff491081c6e3402065021f34ff7111ba9fd837
  corrects: a drill no longer fails because one attempt to list the messages has kept them
  worksBeside: [1, 2]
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
- {mount: /tmp, if: ['"readOnlyRootFilesystem":true'], versions: [1], write: mount an emptyDir there}
stages:
  incidents: {seconds: 900, sampled: true}
