# drill: --incident crash:primary,evict:replica,update
# images: nats-basic
# NATS with JetStream as its chart sets it up: all servers are listed as routes, and are ready before their streams have caught up.
apiVersion: v1
kind: ConfigMap
metadata:
  name: nats-config
data:
  nats.conf: |
    server_name: $POD_NAME
    port: 4222
    http_port: 8222
    jetstream {
      store_dir: /data
      max_file_store: 90MB
    }
    cluster {
      name: nats
      port: 6222
      routes: [
        nats://nats-0.nats-headless:6222
        nats://nats-1.nats-headless:6222
        nats://nats-2.nats-headless:6222
      ]
    }
---
apiVersion: v1
kind: Service
metadata:
  name: nats-headless
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app: nats
  ports:
  - name: cluster
    port: 6222
---
apiVersion: v1
kind: Service
metadata:
  name: nats
spec:
  selector:
    app: nats
  ports:
  - name: nats
    port: 4222
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: nats
  labels:
    app: nats
spec:
  serviceName: nats-headless
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app: nats
  template:
    metadata:
      labels:
        app: nats
    spec:
      securityContext:
        runAsUser: 1000
        fsGroup: 1000
      containers:
      - name: nats
        image: nats:2-alpine
        args: [--config, /etc/nats-config/nats.conf]
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef: {fieldPath: metadata.name}
        ports:
        - name: nats
          containerPort: 4222
        - name: cluster
          containerPort: 6222
        - name: monitor
          containerPort: 8222
        readinessProbe:
          httpGet:
            path: /healthz?js-server-only=true
            port: monitor
          periodSeconds: 2
        resources:
          requests:
            memory: 64Mi
          limits:
            memory: 192Mi
        securityContext:
          readOnlyRootFilesystem: true
        volumeMounts:
        - name: data
          mountPath: /data
        - name: config
          mountPath: /etc/nats-config
      volumes:
      - name: config
        configMap:
          name: nats-config
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 100Mi
