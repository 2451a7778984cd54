apiVersion: v1
kind: Secret
metadata:
  name: mongodb
stringData:
  # Of the user `root`. Choose another one.
  password: change-me
  # By this, the members know each other. Make your own: openssl rand -base64 756
  key: ChangeMeToo
---
# Clients connect to mongodb://mongodb-0.mongodb,mongodb-1.mongodb,mongodb-2.mongodb/?replicaSet=rs0
apiVersion: v1
kind: Service
metadata:
  name: mongodb
spec:
  clusterIP: None
  # Members find each other by DNS name before they are ready.
  publishNotReadyAddresses: true
  selector:
    app: mongodb
  ports:
  - name: mongodb
    port: 27017
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: mongodb
  labels:
    app: mongodb
spec:
  serviceName: mongodb
  replicas: 3
  # A member that has lost its volume waits for the others.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app: mongodb
  template:
    metadata:
      labels:
        app: mongodb
    spec:
      # The user mongodb.
      securityContext:
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app: mongodb
      containers:
      - name: mongodb
        image: mongo:7.0
        command:
        - sh
        - -c
        - |
          # mongod refuses a key that its group can read, as that of a Secret's volume can.
          (umask 077; echo "$MONGO_KEY" > /tmp/key)
          exec mongod --replSet rs0 --bind_ip_all --dbpath /data/db --keyFile /tmp/key --wiredTigerCacheSizeGB 0.25 \
            --setParameter shutdownTimeoutMillisForSignaledShutdown=5000
        env:
        - name: MONGO_INITDB_ROOT_USERNAME
          value: root
        - name: MONGO_INITDB_ROOT_PASSWORD
          valueFrom:
            secretKeyRef:
              name: mongodb
              key: password
        - name: MONGO_KEY
          valueFrom:
            secretKeyRef:
              name: mongodb
              key: key
        ports:
        - name: mongodb
          containerPort: 27017
        readinessProbe:
          tcpSocket:
            port: mongodb
          periodSeconds: 5
        # Hooks start mongosh, which takes 200 MiB.
        resources:
          requests:
            memory: 512Mi
          limits:
            memory: 1Gi
        volumeMounts:
        - name: data
          mountPath: /data/db
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 2Gi
