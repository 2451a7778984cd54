apiVersion: v1
kind: ConfigMap
metadata:
  name: zookeeper
data:
  zoo.cfg: |
    # Members that miss each other's votes in an election ask again after this time at the latest. The default is a minute, in which nobody is served.
    fastleader.maxNotificationInterval=5000
    dataDir=/data/zookeeper
    tickTime=2000
    initLimit=30
    syncLimit=15
    autopurge.purgeInterval=24
    quorumListenOnAllIPs=true
    admin.enableServer=false
    4lw.commands.whitelist=srvr
    # Members come and go, down to a single one.
    standaloneEnabled=false
    reconfigEnabled=true
    # Whoever reaches ZooKeeper may change its members. To use ACLs, remove this line, and let the policy's zkCli.sh log in as ZooKeeper's super user.
    skipACL=yes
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
spec:
  serviceName: zookeeper
  replicas: 3
  # After a restart of all, no member is ready before a majority is there.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app: zookeeper
  template:
    metadata:
      labels:
        app: zookeeper
    spec:
      # The user zookeeper.
      securityContext:
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app: zookeeper
      containers:
      - name: zookeeper
        image: zookeeper:3.8
        command:
        - bash
        - -c
        - |
          cd /data/zookeeper
          # Until it has a vote, this pod is not in the list of members that ZooKeeper keeps. So it starts with the one from the policy, but only
          # as an observer: a list in which it is the only voter would create a second ensemble.
          members=$(sed -n 's/^dynamicConfigFile=//p' zoo.cfg)
          if ! grep -q "^server.$(cat myid)=" "$members" && grep -q :observer first; then sed -i "s,$members,$PWD/first," zoo.cfg; fi
          exec zkServer.sh start-foreground "$PWD/zoo.cfg"
        env:
        # MiB. The rest is for hooks, which start a Java of their own.
        - name: ZK_SERVER_HEAP
          value: "384"
        - name: ZK_CLIENT_HEAP
          value: "64"
        ports:
        - name: client
          containerPort: 2181
        readinessProbe:
          exec:
            command: [bash, -c, "exec 3<> /dev/tcp/127.0.0.1/2181 && echo srvr >&3 && grep ^Mode <&3"]
          periodSeconds: 5
          timeoutSeconds: 5
        resources:
          requests:
            memory: 256Mi
          limits:
            memory: 768Mi
        volumeMounts:
        - name: data
          mountPath: /data
        - name: config
          mountPath: /config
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
