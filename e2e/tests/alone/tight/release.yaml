# A single PostgreSQL with the limits, probes and security context that a chart has by default. It fills its quota exactly.
apiVersion: v1
kind: ResourceQuota
metadata: {name: team}
spec:
  hard:
    pods: 1
    persistentvolumeclaims: 1
    services: 1
    secrets: 1
    requests.storage: 512Mi
    requests.cpu: 100m
    requests.memory: 128Mi
    requests.ephemeral-storage: 50Mi
    limits.cpu: 150m
    limits.memory: 192Mi
    limits.ephemeral-storage: 2Gi
---
apiVersion: v1
kind: LimitRange
metadata: {name: team}
spec:
  limits:
  - type: Container
    min: {cpu: 100m, memory: 128Mi}
    max: {cpu: 150m, memory: 192Mi}
  - type: PersistentVolumeClaim
    max: {storage: 512Mi}
---
apiVersion: v1
kind: Secret
metadata: {name: postgres}
stringData: {password: change-me}
---
apiVersion: v1
kind: Service
metadata: {name: postgres}
spec:
  selector: {app: postgres}
  ports: [{name: postgres, port: 5432}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: postgres
  labels: {app: postgres}
spec:
  serviceName: postgres
  replicas: 1
  selector:
    matchLabels: {app: postgres}
  template:
    metadata:
      labels: {app: postgres}
    spec:
      securityContext: {runAsUser: 999, runAsGroup: 999, fsGroup: 999, runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
      containers:
      - name: postgres
        image: postgres:15
        env:
        - {name: PGDATA, value: /var/lib/postgresql/data/pgdata}
        - {name: POSTGRES_USER, value: shop}
        - name: POSTGRES_PASSWORD
          valueFrom: {secretKeyRef: {name: postgres, key: password}}
        ports: [{name: postgres, containerPort: 5432}]
        livenessProbe:
          exec: {command: [sh, -c, exec pg_isready -U shop -h 127.0.0.1]}
          initialDelaySeconds: 30
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 6
        readinessProbe:
          exec: {command: [sh, -c, exec pg_isready -U shop -h 127.0.0.1]}
          initialDelaySeconds: 5
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 6
        resources:
          requests: {cpu: 100m, memory: 128Mi, ephemeral-storage: 50Mi}
          limits: {cpu: 150m, memory: 192Mi, ephemeral-storage: 2Gi}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        volumeMounts:
        - {name: data, mountPath: /var/lib/postgresql/data}
        - {name: scratch, mountPath: /tmp, subPath: tmp}
        - {name: scratch, mountPath: /var/run/postgresql, subPath: run}
      volumes: [{name: scratch, emptyDir: {}}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      storageClassName: csi-ext4
      resources:
        requests: {storage: 512Mi}
