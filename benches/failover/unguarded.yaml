# Redis as most charts install it: the first pod is the primary, and nothing promotes a replica.
apiVersion: v1
kind: Service
metadata: {name: redis-primary}
spec:
  selector: {statefulset.kubernetes.io/pod-name: redis-sts-0}
  ports: [{port: 6379}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: redis-sts}
spec:
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: redis}}
  template:
    metadata: {labels: {app: redis}}
    spec:
      containers:
      - name: redis
        image: redis:7-alpine
        command:
        - sh
        - -c
        - |
          [ "$HOSTNAME" = redis-sts-0 ] || set -- --replicaof redis-primary 6379
          exec redis-server --protected-mode no --dir /data --appendonly yes --repl-timeout 15 "$@"
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Mi}}}
