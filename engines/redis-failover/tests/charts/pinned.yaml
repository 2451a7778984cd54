# drill: --incident switchover,crash:primary,delete:all,evict:primary
# new: --for redis-failover
# A chart without a failover: OrderedReady, every start makes the first pod the master, and the Service for writers selects that pod.
# Only the other pods get masterauth, and they announce their names. The headless Service publishes only pods that are ready.
apiVersion: v1
kind: Secret
metadata: {name: cache}
stringData: {password: only-for-tests}
---
apiVersion: v1
kind: Service
metadata: {name: cache-pods}
spec: {clusterIP: None, selector: {app: cache}, ports: [{port: 6379}]}
---
apiVersion: v1
kind: Service
metadata: {name: cache-write}
spec: {selector: {app: cache, statefulset.kubernetes.io/pod-name: cache-0}, ports: [{port: 6379}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: cache, labels: {app: cache}}
spec:
  serviceName: cache-pods
  replicas: 3
  selector: {matchLabels: {app: cache}}
  template:
    metadata: {labels: {app: cache}}
    spec:
      securityContext: {runAsUser: 1000, fsGroup: 1000}
      initContainers:
      - name: configure
        image: redis:7-alpine
        command:
        - sh
        - -c
        - |
          exec > /config/redis.conf
          printf '%s\n' 'dir /data' 'appendonly yes' 'min-replicas-to-write 1' 'repl-diskless-sync-delay 2' "requirepass $REDISCLI_AUTH"
          [ "$HOSTNAME" != cache-0 ] || exit 0
          printf '%s\n' 'replicaof cache-0.cache-pods 6379' "masterauth $REDISCLI_AUTH" "replica-announce-ip $HOSTNAME.cache-pods"
        env: [{name: REDISCLI_AUTH, valueFrom: {secretKeyRef: {name: cache, key: password}}}]
        volumeMounts: [{name: config, mountPath: /config}]
      containers:
      - name: server
        image: redis:7-alpine
        command: [redis-server, /config/redis.conf]
        env: [{name: REDISCLI_AUTH, valueFrom: {secretKeyRef: {name: cache, key: password}}}]
        ports: [{containerPort: 6379}]
        readinessProbe: {tcpSocket: {port: 6379}, periodSeconds: 2}
        securityContext: {readOnlyRootFilesystem: true}
        resources: {requests: {memory: 32Mi}, limits: {memory: 192Mi}}
        volumeMounts: [{name: data, mountPath: /data}, {name: config, mountPath: /config}]
      volumes: [{name: config, emptyDir: {}}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Mi}}}
