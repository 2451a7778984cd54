otherImage: "rabbitmq:3-management"
restored: OnceAdopted
# A queue is lost when most of its replicas have lost their volumes.
without:
- VolumesLost: [0, 2]
# While a node is paused, `fill` takes about a minute. That is Erlang's net_ticktime, so the pause would be a network partition and not a lag.
pausesReplica: false
