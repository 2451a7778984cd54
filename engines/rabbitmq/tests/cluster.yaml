otherImage: "rabbitmq:3-management"
restored: OnceAdopted
# A queue is lost when most of its replicas have lost their volumes.
without:
- VolumesLost: [0, 2]
