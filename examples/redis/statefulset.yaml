apiVersion: v1
kind: Service
metadata:
  name: redis-service
spec:
  clusterIP: None
  # Hooks find their peers by DNS name before the pods are ready.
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
      # The user redis. Since Redis 8, the image does not take over a volume that has other files, such as lost+found.
      securityContext:
        runAsUser: 999
        fsGroup: 999
      containers:
      - name: redis
        image: redis:7-alpine
        args: [--appendonly, "yes"]
        ports:
        - name: redis
          containerPort: 6379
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
