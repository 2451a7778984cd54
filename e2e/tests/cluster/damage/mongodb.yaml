# A single MongoDB without accounts, with its files at the top of the volume.
apiVersion: v1
kind: Service
metadata: {name: mongodb}
spec:
  selector: {app: mongodb}
  ports: [{name: mongodb, port: 27017}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: mongodb
  labels: {app: mongodb}
spec:
  serviceName: mongodb
  selector: {matchLabels: {app: mongodb}}
  template:
    metadata:
      labels: {app: mongodb}
    spec:
      securityContext: {runAsUser: 999, runAsGroup: 999, fsGroup: 999}
      containers:
      - name: mongodb
        image: mongo:7.0
        args: [mongod, --bind_ip_all, --wiredTigerCacheSizeGB=0.25]
        ports: [{name: mongodb, containerPort: 27017}]
        readinessProbe:
          tcpSocket: {port: mongodb}
          periodSeconds: 2
        resources:
          requests: {cpu: 250m, memory: 512Mi}
          limits: {memory: 1Gi}
        volumeMounts: [{name: data, mountPath: /data/db}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}
