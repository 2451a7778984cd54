# drill: --incident evict:primary,update
# Redis as charts set it up with Sentinel: each pod has both, and asks the other Sentinels for the primary when it starts.
apiVersion: v1
kind: Secret
metadata:
  name: redis
stringData:
  password: change-me
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: redis-start
data:
  configure.sh: |
    set -eu
    ask() { REDISCLI_AUTH=$REDIS_PASSWORD timeout 2 redis-cli -e -h redis-sentinel -p 26379 sentinel get-master-addr-by-name main; }
    # A pod waits until Sentinel has replaced a primary that is gone. Only the first pod starts without an answer.
    until address=$(ask) && primary=$(echo "$address" | head -n 1) && timeout 1 redis-cli -h "$primary" ping | grep -q NOAUTH; do
      if [ "$HOSTNAME" = redis-0 ] && [ -z "$address" ] && ! ask; then primary=$POD_IP; break; fi
      sleep 0.5
    done
    cat > /etc/redis/redis.conf << END
    dir /data
    appendonly yes
    requirepass $REDIS_PASSWORD
    masterauth $REDIS_PASSWORD
    repl-diskless-sync-delay 0
    END
    [ "$primary" = "$POD_IP" ] || echo "replicaof $primary 6379" >> /etc/redis/redis.conf
    cat > /etc/redis/sentinel.conf << END
    requirepass $REDIS_PASSWORD
    sentinel myid $(echo "$HOSTNAME" | sha1sum | cut -c 1-40)
    sentinel monitor main $primary 6379 2
    sentinel auth-pass main $REDIS_PASSWORD
    sentinel down-after-milliseconds main 10000
    sentinel failover-timeout main 20000
    END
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
  - name: sentinel
    port: 26379
---
apiVersion: v1
kind: Service
metadata:
  name: redis-sentinel
spec:
  selector:
    app: redis
  ports:
  - name: sentinel
    port: 26379
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redis
  labels:
    app: redis
spec:
  serviceName: redis-headless
  replicas: 3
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
      initContainers:
      - name: configure
        image: redis:7-alpine
        command: [sh, /etc/redis-start/configure.sh]
        env:
        - name: POD_IP
          valueFrom:
            fieldRef: {fieldPath: status.podIP}
        - name: REDIS_PASSWORD
          valueFrom:
            secretKeyRef: {name: redis, key: password}
        volumeMounts:
        - name: start
          mountPath: /etc/redis-start
        - name: config
          mountPath: /etc/redis
      containers:
      - name: redis
        image: redis:7-alpine
        command: [redis-server, /etc/redis/redis.conf]
        env:
        - name: REDIS_PASSWORD
          valueFrom:
            secretKeyRef: {name: redis, key: password}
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
        volumeMounts:
        - name: data
          mountPath: /data
        - name: config
          mountPath: /etc/redis
      - name: sentinel
        image: redis:7-alpine
        command: [redis-server, /etc/redis/sentinel.conf, --sentinel]
        ports:
        - name: sentinel
          containerPort: 26379
        readinessProbe:
          tcpSocket:
            port: sentinel
          periodSeconds: 2
        volumeMounts:
        - name: config
          mountPath: /etc/redis
      volumes:
      - name: start
        configMap:
          name: redis-start
      - name: config
        emptyDir: {}
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 100Mi
