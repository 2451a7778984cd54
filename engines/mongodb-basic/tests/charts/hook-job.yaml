# drill: --incident evict:primary
# images: mongodb
# The servers only start. A Job, which Helm runs as a hook after the installation, creates the replica set.
apiVersion: v1
kind: Service
metadata: {name: db}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: db}
  ports: [{name: mongodb, port: 27017}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: db}}
  template:
    metadata:
      labels: {app: db}
    spec:
      securityContext: {runAsUser: 999, runAsGroup: 999, fsGroup: 999}
      containers:
      - name: mongodb
        image: mongo:7.0
        command:
        - mongod
        - --dbpath=/data/db
        - --replSet=shop
        - --bind_ip_all
        - --wiredTigerCacheSizeGB=0.25
        - --setParameter=shutdownTimeoutMillisForSignaledShutdown=1000
        ports: [{name: mongodb, containerPort: 27017}]
        readinessProbe: {tcpSocket: {port: mongodb}, periodSeconds: 2}
        resources: {limits: {memory: 768Mi}}
        volumeMounts: [{name: data, mountPath: /data/db}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: db-create
  annotations: {helm.sh/hook: post-install, helm.sh/hook-delete-policy: hook-succeeded}
spec:
  template:
    spec:
      restartPolicy: OnFailure
      containers:
      - name: create
        image: mongo:7.0
        env: [{name: HOME, value: /tmp}, {name: SET, value: db}]
        command:
        - sh
        - -c
        - |
          members="[0, 1, 2].map(_id => ({_id, host: '$SET-' + _id + '.$SET:27017'}))"
          until mongosh --quiet --host "$SET-0.$SET" --eval "db.hello().setName || rs.initiate({_id: 'shop', members: $members})"; do sleep 2; done
