otherImage: "rabbitmq:3-management"
restored: OnceAdopted
# The data belongs to the names of the nodes, which a copy would have to have, too.
canBeCopied: false
# A queue is lost when most of its replicas have lost their volumes.
without:
- VolumesLost: [0, 2]
