# drill: --incident crash,update
# images: zookeeper
# ZooKeeper as most charts run it: a fixed list of members, an id from the pod's ordinal, and a probe that does not wait for a leader.
apiVersion: v1
kind: ConfigMap
metadata:
  name: zookeeper
data:
  zoo.cfg: |
    dataDir=/data
    clientPort=2181
    tickTime=2000
    initLimit=10
    syncLimit=5
    quorumListenOnAllIPs=true
    admin.enableServer=false
    # Members that miss each other's votes in an election ask again after this time at the latest. The default is a minute.
    fastleader.maxNotificationInterval=2000
    server.1=zookeeper-0.zookeeper:2888:3888
    server.2=zookeeper-1.zookeeper:2888:3888
    server.3=zookeeper-2.zookeeper:2888:3888
---
apiVersion: v1
kind: Service
metadata:
  name: zookeeper
spec:
  clusterIP: None
  # Members find each other by DNS name before they are ready.
  publishNotReadyAddresses: true
  selector:
    app: zookeeper
  ports:
  - name: peer
    port: 2888
  - name: election
    port: 3888
---
apiVersion: v1
kind: Service
metadata:
  name: zookeeper-client
spec:
  selector:
    app: zookeeper
  ports:
  - name: client
    port: 2181
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: zookeeper
  labels:
    app: zookeeper
  annotations:
    # Flux would replace the shell's variables in the command.
    kustomize.toolkit.fluxcd.io/substitute: disabled
spec:
  serviceName: zookeeper
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app: zookeeper
  template:
    metadata:
      labels:
        app: zookeeper
    spec:
      securityContext:
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
      containers:
      - name: zookeeper
        image: zookeeper:3.8
        command:
        - sh
        - -ec
        - |
          echo $((${HOSTNAME##*-} + 1)) > /data/myid
          # A member looks up its own name once, and tells the others that address. DNS may still have the address of the previous pod, but
          # the full name is in /etc/hosts.
          sed "s/\.zookeeper:/.$(hostname -d):/" /conf/zoo.cfg > /data/zoo.cfg
          exec zkServer.sh start-foreground /data/zoo.cfg
        env:
        # MiB.
        - name: ZK_SERVER_HEAP
          value: "192"
        ports:
        - name: client
          containerPort: 2181
        readinessProbe:
          tcpSocket:
            port: client
          periodSeconds: 2
        securityContext:
          readOnlyRootFilesystem: true
        resources:
          requests:
            memory: 256Mi
          limits:
            memory: 384Mi
        volumeMounts:
        - name: data
          mountPath: /data
        - name: config
          mountPath: /conf/zoo.cfg
          subPath: zoo.cfg
      volumes:
      - name: config
        configMap:
          name: zookeeper
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 1Gi
