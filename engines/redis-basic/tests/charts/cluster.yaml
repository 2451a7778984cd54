# drill: --incident evict:primary,update
# Redis Cluster with one shard and its replica. Each pod joins beside its server, as in the charts that need no Job for that.
apiVersion: v1
kind: Service
metadata:
  name: redis-headless
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app: redis
  ports:
  - name: redis
    port: 6379
---
apiVersion: v1
kind: Service
metadata:
  name: redis
spec:
  selector:
    app: redis
  ports:
  - name: redis
    port: 6379
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redis
  labels:
    app: redis
spec:
  serviceName: redis-headless
  replicas: 2
  selector:
    matchLabels:
      app: redis
  template:
    metadata:
      labels:
        app: redis
    spec:
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsUser: 1001
        fsGroup: 1001
      containers:
      - name: redis
        image: redis:7-alpine
        command:
        - sh
        - -c
        - |
          join() {
            until redis-cli ping | grep -q PONG; do sleep 0.2; done
            if [ "$HOSTNAME" = redis-0 ]; then redis-cli cluster addslotsrange 0 16383; return; fi
            until first=$(redis-cli -h redis client info | grep -o 'laddr=[0-9.]*'); do sleep 0.5; done
            redis-cli cluster meet "${first#*=}" 6379
            until redis-cli -e cluster replicate "$(redis-cli -h "${first#*=}" cluster myid)"; do sleep 0.5; done
          }
          if [ ! -e /data/nodes.conf ]; then join & fi
          exec redis-server --dir /data --appendonly yes --cluster-enabled yes --cluster-announce-ip "$POD_IP" --repl-diskless-sync-delay 0
        env:
        - name: POD_IP
          valueFrom:
            fieldRef: {fieldPath: status.podIP}
        ports:
        - name: redis
          containerPort: 6379
        readinessProbe:
          exec:
            command: [sh, -c, "redis-cli cluster info | grep -q cluster_state:ok"]
          periodSeconds: 2
          timeoutSeconds: 5
        volumeMounts:
        - name: data
          mountPath: /data
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 100Mi
