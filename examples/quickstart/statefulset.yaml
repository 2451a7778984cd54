# The Redis of the README. As in most charts, a start script makes the first pod the primary.
apiVersion: v1
kind: Service
metadata:
  name: redis-service
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app: redis
  ports:
  - name: redis
    port: 6379
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redis-sts
  labels:
    app: redis
spec:
  serviceName: redis-service
  replicas: 2
  selector:
    matchLabels:
      app: redis
  template:
    metadata:
      labels:
        app: redis
    spec:
      securityContext:
        runAsUser: 999
        fsGroup: 999
      containers:
      - name: redis
        image: redis:7-alpine
        command:
        - sh
        - -ec
        - |
          set -- --dir /data --appendonly yes --protected-mode no --repl-ping-replica-period 1 --repl-timeout 5
          if [ "$HOSTNAME" != redis-sts-0 ]; then set -- "$@" --replicaof redis-sts-0.redis-service 6379; fi
          exec redis-server "$@"
        ports:
        - name: redis
          containerPort: 6379
        readinessProbe:
          tcpSocket:
            port: redis
          periodSeconds: 2
        resources:
          requests:
            memory: 64Mi
          limits:
            memory: 256Mi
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
