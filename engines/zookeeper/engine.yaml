about: ZooKeeper, whose members come and go
supports: ZooKeeper 3.8 and 3.9
notes: |
  It is for a new ensemble: members that were set up in another way do not start with it.
  Each pod copies the data of the others before it gets a vote, and loses the vote before a scale-in removes the pod.
  ZooKeeper has to start with the configuration that configure.sh writes from /config/zoo.cfg, as in examples/zookeeper.
level: full
frozen: true
canLoseWrites: [rules.majority-lost]
sameDatabaseAs: zookeeper-basic
manifest:
  name: zookeeper-policy
  statefulSet: zookeeper
  scripts:
  - scripts/configure.sh
  - scripts/vote.sh
  - scripts/remove.sh
  - scripts/role.sh
  - scripts/serves.sh
  - scripts/writes.sh
  - scripts/go-on-alone.sh
  - scripts/drill.sh
with:
  clientService: {variable: CLIENT_SERVICE, is: Service, example: zookeeper-client}
needs:
- {mount: /data, write: "for a new ensemble, mount the volume of the data there. Do not move the volume of a running one: this policy cannot take it over"}
- {mount: /config, write: "mount a ConfigMap with zoo.cfg there, as in examples/zookeeper"}
- word: /data/zookeeper
  write: "for a new ensemble, start the server with /data/zookeeper/zoo.cfg, as in examples/zookeeper. A running one would not find its data there"
- {port: 2181, write: "let ZooKeeper serve its clients there, without TLS"}
- {word: Parallel, write: "set `podManagementPolicy: Parallel`"}
- not: ZOO_SERVERS
  write: "for a new ensemble, remove it, because the hooks write the list of members. A running one needs it, and this policy cannot take it over"
