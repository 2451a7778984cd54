about: ZooKeeper, whose members come and go
versions:
- revision: "efa8b482ee14f04a"
with:
  clientService: {variable: CLIENT_SERVICE, is: Service, example: zookeeper-client}
needs:
- {mount: /data, write: mount the volume of the data there}
- {mount: /config, write: "mount a ConfigMap with zoo.cfg there, as in examples/zookeeper"}
- {word: /data/zookeeper, write: "start the server with /data/zookeeper/zoo.cfg, as in examples/zookeeper"}
- {port: 2181, write: "let ZooKeeper serve its clients there, without TLS"}
- {word: Parallel, write: "set `podManagementPolicy: Parallel`"}
- {not: ZOO_SERVERS, write: "remove it: the hooks write the list of members"}
