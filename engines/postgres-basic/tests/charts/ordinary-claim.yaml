# drill: --incident crash,update
# images: postgres
# A single pod with a PVC of its own instead of a claim template. Only its start script knows the data directory, the port and the socket.
apiVersion: v1
kind: Secret
metadata: {name: pgsql}
stringData: {POSTGRES_USER: shop, POSTGRES_PASSWORD: change-me}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: pgsql}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: pgsql}
spec:
  selector: {app: pgsql}
  ports: [{name: postgres, port: 5432, targetPort: 6543}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: pgsql
  labels: {app: pgsql}
spec:
  serviceName: pgsql
  replicas: 1
  selector: {matchLabels: {app: pgsql}}
  template:
    metadata:
      labels: {app: pgsql}
    spec:
      securityContext: {runAsUser: 999, runAsGroup: 999, fsGroup: 999}
      containers:
      - name: pgsql
        image: postgres:15
        securityContext: {readOnlyRootFilesystem: true}
        command:
        - sh
        - -ec
        - |
          if [ ! -s /data/cluster/PG_VERSION ]; then
            echo "$POSTGRES_PASSWORD" > /lock/password
            initdb -D /data/cluster --username="$POSTGRES_USER" --pwfile=/lock/password --auth=scram-sha-256
            echo 'host all all all scram-sha-256' >> /data/cluster/pg_hba.conf
            rm /lock/password
          fi
          chmod 700 /data/cluster
          exec postgres -D /data/cluster -p 6543 -k /lock --listen_addresses='*'
        envFrom: [{secretRef: {name: pgsql}}]
        ports: [{name: postgres, containerPort: 6543}]
        readinessProbe:
          exec: {command: [pg_isready, -q, -h, 127.0.0.1, -p, "6543"]}
          periodSeconds: 3
          timeoutSeconds: 5
        volumeMounts: [{name: disk, mountPath: /data}, {name: lock, mountPath: /lock}]
      volumes:
      - {name: disk, persistentVolumeClaim: {claimName: pgsql}}
      - {name: lock, emptyDir: {}}
