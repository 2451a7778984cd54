# Kinds of StatefulSets, and what each is recognised as. tests.rs explains the keys.

# The database and its container
- {case: by its image, containers: [{image: 'registry.example:5000/team/valkey:9@sha256:0'}], is: redis Nobody}
- {case: by its program, containers: [{image: storage, command: [sh, -ec, "ulimit -n 9000\nexec /usr/bin/mongod"]}], is: mongodb Nobody}
- {case: by a variable and a probe, replicas: 1, is: postgres Single,
   containers: [{image: shop-db, env: [{name: PGDATA, value: /data}], readinessProbe: {exec: {command: [pg_isready]}}}]}
- {case: by the variable for its data, replicas: 1, containers: [{image: shop-db, env: [{name: PGDATA, value: /data}]}], is: postgres Single}
- {case: a password alone, containers: [{image: shop, env: [{name: MYSQL_ROOT_PASSWORD}]}], is: Nothing}
- {case: a port alone, containers: [{image: tunnel, ports: [{containerPort: 5432}]}], is: Nothing}
- {case: a client, containers: [{image: shop, command: [psql, -U, postgres], env: [{name: REDIS_PASSWORD}]}], is: Nothing}
- {case: a folder with the name of a server, containers: [{image: shop, command: [sh, -c, mkdir /run/mysqld]}], is: Nothing}
- {case: behind its exporter, containers: [{image: postgres-exporter}, {image: postgresql16}], is: postgres in c1 Nobody}
- {case: ZooKeeper from the image of Kafka, containers: [{image: kafka, command: [bin/zookeeper-server-start.sh]}], is: zookeeper}
- {case: Kafka Connect, containers: [{image: cp-kafka-connect}], is: Nothing}
- {case: the agent of Vault, containers: [{image: shop}, {image: hashicorp/vault, args: [agent, -config=/a]}], is: Nothing}
- {case: MongoDB from a vendor of MySQL, containers: [{image: percona-server-mongodb}], is: mongodb}
- {case: another database on the port of Redis, containers: [{image: keydb, command: [redis-server], ports: [{containerPort: 6379}]}], is: Other(KeyDB)}
- {case: NATS, containers: [{image: nats}, {image: nats-server-config-reloader}], is: nats Itself}
- {case: OpenBao, containers: [{image: secrets, command: [sh, -c, 'docker-entrypoint.sh bao server -config=/a']}], is: openbao Itself}

# Redis
- {case: pod 0 in an init container, containers: [{image: redis}], is: redis FirstPod,
   init: [&first {command: [sh, -c, '[ "${HOSTNAME##*-}" = 0 ] || echo "replicaof $FIRST 6379" >> /conf/redis.conf']}]}
- {case: pod 0 alone, replicas: 1, containers: [{image: redis}], init: [*first], is: redis Single}
- {case: pod 0 in a ConfigMap, containers: [{image: valkey}], file: 'echo "replicaof db-0.db-pods 6379"', is: redis FirstPod}
- {case: the guardian's own hook, containers: [{image: redis}], init: [{name: guardian-init-hook, command: [redis-cli, replicaof, db-0]}], is: redis Nobody}
- {case: comments, containers: [{image: redis}], file: "# replicaof db-0 6379\nport 6379 # no cluster-enabled yes", is: redis Nobody}
- {case: a command that is switched off, containers: [{image: redis}], file: 'rename-command SLAVEOF ""', is: redis Nobody}
- {case: replicas of another server, containers: [{image: redis, args: [--replicaof, main, '6379']}], is: redis TwoSets}
- {case: replicas by a variable, containers: [{image: redis, env: [{name: REDIS_REPLICATION_MODE, value: replica}]}], file: get-master-addr-by-name, is: redis TwoSets}
- {case: a primary alone, replicas: 1, containers: [&primary {image: redis, env: [{name: REDIS_REPLICATION_MODE, value: master}]}], is: redis Single}
- {case: a primary with replicas, replicas: 1, containers: [*primary], is: redis TwoSets,
   beside: {StatefulSet: {image: redis, env: [{name: REDIS_REPLICATION_MODE, value: replica}, {name: REDIS_MASTER_HOST, value: db-0.db-pods}]}}}
- {case: a primary beside the replicas of another, replicas: 1, containers: [*primary], is: redis Single,
   beside: {StatefulSet: {image: redis, env: [{name: REDIS_REPLICATION_MODE, value: replica}, {name: REDIS_MASTER_HOST, value: cache-db-0.cache}]}}}
- {case: Sentinel first, containers: [{image: redis, args: [/a.conf, --sentinel]}, {image: redis}], is: 'redis in c1 Sentinel { is_in_pod: true }'}
- {case: Sentinel by its port, containers: [{image: redis}, {image: redis, ports: [{containerPort: 26379}]}], is: 'redis Sentinel { is_in_pod: true }'}
- {case: Sentinel in a Deployment, containers: [{image: redis}], is: 'redis Sentinel { is_in_pod: false }',
   beside: {Deployment: {image: redis-sentinel, env: [{name: REDIS_MASTER_HOST, value: db}]}}}
- {case: the Sentinel of another Redis, containers: [{image: redis}], is: redis Nobody,
   beside: {Deployment: {image: redis-sentinel, env: [{name: REDIS_MASTER_HOST, value: cache}]}}}
- {case: only Sentinels, containers: [{image: redis, command: [redis-sentinel, /a.conf]}], is: Other(only Sentinel)}
- {case: cluster mode in a file, containers: [{image: redis}], file: 'cluster-enabled  "yes"', is: redis RedisCluster}
- {case: no cluster mode, containers: [{image: redis, args: [--cluster-enabled, 'no']}], is: redis Nobody}

# PostgreSQL and MySQL
- {case: Patroni, containers: [{image: spilo-17}], is: postgres Manager(Patroni)}
- {case: repmgr, containers: [{image: postgres, env: [{name: REPMGR_NODE_NAME}]}], is: postgres Manager(repmgr)}
- {case: standbys of pod 0, containers: [{image: postgres}], file: pg_basebackup -h db-0.db-pods -R -D /data, is: postgres FirstPod}
- {case: a backup, containers: [{image: postgres}], file: pg_basebackup -h db-0.db-pods -r 10M -D /backup, is: postgres Nobody}
- {case: replicas by a sidecar, containers: [{image: mysql}, {image: xtrabackup, args: ["CHANGE MASTER TO MASTER_HOST='db-0.db-pods'"]}], is: mysql FirstPod}
- {case: a group that nothing starts, containers: [{image: mysql, args: [--group-replication-start-on-boot=OFF]}], is: mysql Nobody}
- {case: a group that a script starts, containers: [{image: mysql}], file: "group_replication_group_name=a\nstart group_replication;", is: mysql Chart}
- {case: Galera that a script starts, containers: [{image: mariadb}], file: "wsrep_on = ON\nmariadbd --wsrep-new-cluster", is: galera Chart}
- {case: Galera that is switched off, replicas: 1, containers: [{image: mariadb}], file: "wsrep_on=OFF\nwsrep_cluster_address=gcomm://", is: mysql Single}

# Databases that elect
- {case: all members in a flag, containers: [{image: etcd, args: ['--initial-cluster=a=http://a:2380,b=http://b:2380']}], is: etcd Chart(--initial-cluster}
- {case: all members in a variable, is: etcd Chart(ETCD_INITIAL_CLUSTER,
   containers: [{image: etcd, env: [{name: ETCD_INITIAL_CLUSTER, value: 'a=http://a:2380,b=http://b:2380'}]}]}
- {case: the first member, containers: [{image: etcd, args: ['--initial-cluster=a=http://a:2380', '--listen-peer-urls=http://0.0.0.0:2380']}], is: etcd Nobody}
- {case: a replica set by a script, containers: [{image: mongo}], file: 'mongosh --eval "rs.initiate()"', is: mongodb Chart}
- {case: a replica set by a Job, containers: [{image: mongo}], is: mongodb Chart,
   beside: {Job: {image: mongo, command: [mongosh, --host, db-0.db-pods, --eval, rs.initiate()]}}}
- {case: a script that a single server does not run, replicas: 1, containers: [{image: mongo}], file: rs.initiate(), is: mongodb Single}
- {case: an arbiter, containers: [{image: mongodb, env: [{name: MONGODB_REPLICA_SET_MODE, value: arbiter}]}], is: mongodb WithoutData}
- {case: peer discovery, containers: [{image: rabbitmq}], file: cluster_formation.peer_discovery_backend = k8s, is: rabbitmq Chart}
- {case: a list of servers, containers: [{image: zookeeper}], file: 'server.1=db-0.db-pods:2888:3888', is: zookeeper Chart}
- {case: a list of voters, containers: [{image: kafka}], file: 'controller.quorum.voters=0@db-0.db-pods:9093', is: kafka Itself}
