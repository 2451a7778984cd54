# StatefulSets in the layout of Bitnami's charts, and of manifests for the official images; names of variables and folders are theirs. Before each one:
# `for` is its engine, `with` what `guardian new` has to find, and each `lint` the beginning of one thing that it has to change.
# `refused` is the reason why `guardian new` writes nothing, because the policy would work against the start script of the image.
---
# for: etcd
# refused: it forms its cluster itself (ETCD_ON_K8S)
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: kv, labels: &labels {app.kubernetes.io/instance: kv}}
spec:
  serviceName: kv-headless
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: *labels}
  template:
    metadata: {labels: *labels}
    spec:
      containers:
      - name: server
        image: bitnami/etcd:3.5
        securityContext: {runAsUser: 1001, readOnlyRootFilesystem: true}
        env:
        - {name: ETCD_ON_K8S, value: "yes"}
        - {name: ETCD_NAME, value: "$(MY_POD_NAME)"}
        - {name: ETCD_DATA_DIR, value: "/bitnami/etcd/data"}
        - {name: ETCD_ROOT_PASSWORD, valueFrom: {secretKeyRef: {name: kv, key: password}}}
        - {name: ETCD_CERT_FILE, value: "/certs/tls.crt"}
        - {name: ETCD_INITIAL_CLUSTER, value: "kv-0=http://kv-0.kv-headless:2380"}
        - {name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "http://$(MY_POD_NAME).kv-headless:2380"}
        ports: [{containerPort: 2379}, {containerPort: 2380}]
        volumeMounts: [{name: data, mountPath: /bitnami/etcd}, {name: tmp, mountPath: /tmp}]
      volumes: [{name: tmp, emptyDir: {}}]
  volumeClaimTemplates:
  - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}
---
# for: galera
# refused: it forms its cluster itself (MARIADB_GALERA_CLUSTER_ADDRESS)
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: sql, labels: &labels {app.kubernetes.io/instance: sql}}
spec:
  serviceName: sql-headless
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: *labels}
  template:
    metadata: {labels: *labels}
    spec:
      containers:
      - name: server
        image: bitnami/mariadb-galera:11.4
        securityContext: {runAsUser: 1001, readOnlyRootFilesystem: true}
        env:
        - {name: MARIADB_GALERA_CLUSTER_ADDRESS, value: "gcomm://sql-headless"}
        - {name: MARIADB_ROOT_PASSWORD, valueFrom: {secretKeyRef: {name: sql, key: password}}}
        ports: [{containerPort: 3306}, {containerPort: 4567}]
        volumeMounts: [{name: data, mountPath: /bitnami/mariadb}, {name: tmp, mountPath: /tmp}]
      volumes: [{name: tmp, emptyDir: {}}]
  volumeClaimTemplates:
  - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}
---
# for: kafka
# with: dataFolder: /bitnami/kafka/
# lint: has `KAFKA_CLIENT_USERS`
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: events, labels: &labels {app.kubernetes.io/instance: events}}
spec:
  serviceName: events-headless
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: *labels}
  template:
    metadata: {labels: *labels}
    spec:
      containers:
      - name: server
        image: bitnami/kafka:3.9
        securityContext: {runAsUser: 1001, readOnlyRootFilesystem: true}
        env:
        - {name: KAFKA_CLIENT_USERS, value: "user1"}
        - {name: KAFKA_CLIENT_PASSWORDS, valueFrom: {secretKeyRef: {name: events, key: password}}}
        ports: [{containerPort: 9092}, {containerPort: 9093}, {containerPort: 9094}]
        volumeMounts: [{name: data, mountPath: /bitnami/kafka}]
  volumeClaimTemplates:
  - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}
---
# for: kafka
# with: dataFolder: /data/logs
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: events, labels: &labels {app.kubernetes.io/instance: events}}
spec:
  serviceName: events-headless
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: *labels}
  template:
    metadata: {labels: *labels}
    spec:
      containers:
      - name: server
        image: apache/kafka:3.9.1
        env:
        - {name: KAFKA_PROCESS_ROLES, value: "broker,controller"}
        - {name: KAFKA_LOG_DIRS, value: "/data/logs"}
        ports: [{containerPort: 9092}, {containerPort: 9093}]
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}
---
# for: mongodb
# refused: it forms its cluster itself (MONGODB_INITIAL_PRIMARY_HOST)
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: documents, labels: &labels {app.kubernetes.io/instance: documents}}
spec:
  serviceName: documents-headless
  replicas: 3
  selector: {matchLabels: *labels}
  template:
    metadata: {labels: *labels}
    spec:
      containers:
      - name: server
        image: bitnami/mongodb:7.0
        command: [/scripts/setup.sh]
        securityContext: {runAsUser: 1001, readOnlyRootFilesystem: true}
        env:
        - {name: MONGODB_INITIAL_PRIMARY_HOST, value: "documents-0.documents-headless"}
        - {name: MONGODB_REPLICA_SET_NAME, value: "rs0"}
        - {name: MONGODB_ROOT_PASSWORD, valueFrom: {secretKeyRef: {name: documents, key: password}}}
        ports: [{containerPort: 27017}]
        volumeMounts: [{name: data, mountPath: /bitnami/mongodb}, {name: tmp, mountPath: /tmp}]
      volumes: [{name: tmp, emptyDir: {}}]
  volumeClaimTemplates:
  - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}
---
# for: mongodb
# lint: has `requireTLS`
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: documents, labels: &labels {app.kubernetes.io/instance: documents}}
spec:
  serviceName: documents-headless
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: *labels}
  template:
    metadata: {labels: *labels}
    spec:
      containers:
      - name: server
        image: mongo:7.0
        args: [--replSet, main, --bind_ip_all, --tlsMode, requireTLS]
        ports: [{containerPort: 27017}]
        volumeMounts: [{name: data, mountPath: /data/db}]
  volumeClaimTemplates:
  - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}
---
# for: mongodb
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: documents, labels: &labels {app.kubernetes.io/instance: documents}}
spec:
  serviceName: documents-headless
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: *labels}
  template:
    metadata: {labels: *labels}
    spec:
      containers:
      - name: server
        image: mongo:7.0
        args: [--replSet, main, --bind_ip_all]
        ports: [{containerPort: 27017}]
        volumeMounts: [{name: data, mountPath: /data/db}]
  volumeClaimTemplates:
  - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}
---
# for: mysql
# with: dataFolder: /bitnami/mysql/data
# lint: lacks `--server-id`
# lint: lacks `--report-host`
# lint: lacks `group_replication.so`
# lint: lacks `Parallel`
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: sql, labels: &labels {app.kubernetes.io/instance: sql}}
spec:
  serviceName: sql-headless
  replicas: 3
  selector: {matchLabels: *labels}
  template:
    metadata: {labels: *labels}
    spec:
      containers:
      - name: server
        image: bitnami/mysql:8.4
        securityContext: {runAsUser: 1001, readOnlyRootFilesystem: true}
        env:
        - {name: MYSQL_ROOT_PASSWORD, valueFrom: {secretKeyRef: {name: sql, key: password}}}
        ports: [{containerPort: 3306}]
        volumeMounts: [{name: data, mountPath: /bitnami/mysql}, {name: tmp, mountPath: /tmp}]
      volumes: [{name: tmp, emptyDir: {}}]
  volumeClaimTemplates:
  - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}
---
# for: postgres
# with: primaryService: sql-primary
# lint: has `POSTGRESQL_VOLUME_DIR`
# lint: lacks `Parallel`
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: sql, labels: &labels {app.kubernetes.io/instance: sql}}
spec:
  serviceName: sql-headless
  replicas: 3
  selector: {matchLabels: *labels}
  template:
    metadata: {labels: *labels}
    spec:
      containers:
      - name: server
        image: bitnami/postgresql:16
        securityContext: {runAsUser: 1001, readOnlyRootFilesystem: true}
        env:
        - {name: POSTGRESQL_VOLUME_DIR, value: "/bitnami/postgresql"}
        - {name: PGDATA, value: "/bitnami/postgresql/data"}
        - {name: POSTGRES_PASSWORD, valueFrom: {secretKeyRef: {name: sql, key: password}}}
        ports: [{containerPort: 5432}]
        volumeMounts: [{name: data, mountPath: /bitnami/postgresql}, {name: tmp, mountPath: /tmp}]
      volumes: [{name: tmp, emptyDir: {}}]
  volumeClaimTemplates:
  - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}
---
# for: rabbitmq
# with: clientService: queue-client
# lint: lacks the variable RABBITMQ_NODENAME
# lint: lacks the variable RABBITMQ_MNESIA_BASE
# lint: has `RABBITMQ_FORCE_BOOT`
# lint: lacks `Parallel`
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: queue, labels: &labels {app.kubernetes.io/instance: queue}}
spec:
  serviceName: queue-headless
  replicas: 3
  selector: {matchLabels: *labels}
  template:
    metadata: {labels: *labels}
    spec:
      containers:
      - name: server
        image: bitnami/rabbitmq:4.0
        securityContext: {runAsUser: 1001, readOnlyRootFilesystem: true}
        env:
        - {name: RABBITMQ_FORCE_BOOT, value: "no"}
        - {name: RABBITMQ_NODE_NAME, value: "rabbit@$(MY_POD_NAME)"}
        - {name: RABBITMQ_PASSWORD, valueFrom: {secretKeyRef: {name: queue, key: password}}}
        ports: [{containerPort: 5672}, {containerPort: 15672}]
        volumeMounts: [{name: data, mountPath: /bitnami/rabbitmq/mnesia}, {name: tmp, mountPath: /tmp}]
      volumes: [{name: tmp, emptyDir: {}}]
  volumeClaimTemplates:
  - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}
---
# for: redis
# refused: the primary and the replicas are in different StatefulSets
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: cache, labels: &labels {app.kubernetes.io/instance: cache}}
spec:
  serviceName: cache-headless
  replicas: 3
  selector: {matchLabels: *labels}
  template:
    metadata: {labels: *labels}
    spec:
      containers:
      - name: server
        image: bitnami/redis:7.4
        securityContext: {runAsUser: 1001, readOnlyRootFilesystem: true}
        env:
        - {name: REDIS_REPLICATION_MODE, value: "replica"}
        - {name: REDIS_PASSWORD, valueFrom: {secretKeyRef: {name: cache, key: password}}}
        ports: [{containerPort: 6379}]
        volumeMounts: [{name: data, mountPath: /data}, {name: tmp, mountPath: /tmp}]
      volumes: [{name: tmp, emptyDir: {}}]
  volumeClaimTemplates:
  - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}
---
# for: redis-failover
# with: dataFolder: /var/lib/redis
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: cache, labels: &labels {app.kubernetes.io/instance: cache}}
spec:
  serviceName: cache-headless
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: *labels}
  template:
    metadata: {labels: *labels}
    spec:
      containers:
      - name: server
        image: redis:7.4
        args: [--requirepass, $(PASSWORD), --dir, /var/lib/redis]
        env:
        - {name: PASSWORD, valueFrom: {secretKeyRef: {name: cache, key: password}}}
        ports: [{containerPort: 6379}]
        volumeMounts: [{name: data, mountPath: /var/lib/redis}]
  volumeClaimTemplates:
  - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}
---
# for: zookeeper
# refused: it forms its cluster itself (ZOO_SERVERS)
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: locks, labels: &labels {app.kubernetes.io/instance: locks}}
spec:
  serviceName: locks-headless
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: *labels}
  template:
    metadata: {labels: *labels}
    spec:
      containers:
      - name: server
        image: bitnami/zookeeper:3.9
        securityContext: {runAsUser: 1001, readOnlyRootFilesystem: true}
        env:
        - {name: ZOO_SERVERS, value: "locks-0.locks-headless:2888:3888::1"}
        ports: [{containerPort: 2181}, {containerPort: 2888}, {containerPort: 3888}]
        volumeMounts: [{name: data, mountPath: /bitnami/zookeeper}, {name: tmp, mountPath: /tmp}]
      volumes: [{name: tmp, emptyDir: {}}]
  volumeClaimTemplates:
  - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}
