# drill: --incident crash:primary,evict:replica,update
# Redis as most charts set it up: a start script makes the first pod the primary, and a Service selects that pod.
apiVersion: v1
kind: Secret
metadata:
  name: redis
stringData:
  password: change-me
---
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
  name: redis-primary
spec:
  selector:
    app: redis
    statefulset.kubernetes.io/pod-name: redis-0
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
        - -ec
        - |
          password=$(cat "$REDIS_PASSWORD_FILE")
          set -- --dir /data --appendonly yes --requirepass "$password" --masterauth "$password"
          # By default, a replica tries the former address of its primary for a minute.
          set -- "$@" --repl-ping-replica-period 1 --repl-timeout 5 --repl-diskless-sync-delay 0
          if [ "$HOSTNAME" != redis-0 ]; then set -- "$@" --replicaof redis-primary 6379; fi
          exec redis-server "$@"
        env:
        - name: REDIS_PASSWORD_FILE
          value: /etc/redis-secret/password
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
            memory: 192Mi
        securityContext:
          readOnlyRootFilesystem: true
        volumeMounts:
        - name: data
          mountPath: /data
        - name: secret
          mountPath: /etc/redis-secret
        - name: tmp
          mountPath: /tmp
      volumes:
      - name: tmp
        emptyDir: {}
      - name: secret
        secret:
          secretName: redis
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 100Mi
