# A Redis that names no user, for the page about OpenShift.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: cache, labels: {app: cache}}
spec:
  serviceName: cache
  selector: {matchLabels: {app: cache}}
  template:
    metadata: {labels: {app: cache}}
    spec:
      containers:
      - name: redis
        image: redis:7-alpine
        args: [redis-server, --appendonly, "yes"]
        resources: {requests: {cpu: 100m}, limits: {memory: 128Mi}}
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
