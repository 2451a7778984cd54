# drill: --incident crash:replica,evict:replica,lose-volume:replica,update
# images: postgres
# One StatefulSet has the primary, and another one its standbys. Passwords are files, and the socket demands one, too.
apiVersion: v1
kind: Secret
metadata: {name: db}
stringData: {postgres-password: change-me, password: change-me-too}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: db}
data:
  start.sh: |
    export PGUSER=postgres PGPASSWORD="$(cat "$POSTGRES_POSTGRES_PASSWORD_FILE")"
    if [ -s "$PGDATA/PG_VERSION" ]; then
      chmod 700 "$PGDATA"
    elif [ "$POSTGRES_REPLICATION_MODE" = master ]; then
      initdb --username=postgres --pwfile="$POSTGRES_POSTGRES_PASSWORD_FILE" --auth=scram-sha-256
      echo 'host all,replication all all scram-sha-256' >> "$PGDATA/pg_hba.conf"
      echo "create role $POSTGRES_USER login password '$(cat "$POSTGRES_PASSWORD_FILE")'" | postgres --single postgres
    else
      until pg_basebackup -h "$POSTGRES_MASTER_HOST" -D "$PGDATA" --checkpoint=fast --write-recovery-conf; do sleep 1; done
    fi
    exec postgres -k /tmp --listen_addresses='*' --wal_keep_size=128MB --shared_buffers=32MB
---
apiVersion: v1
kind: Service
metadata: {name: db-primary}
spec:
  selector: {app: db, component: primary}
  ports: [{name: postgres, port: 5432}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: db-primary
  labels: {app: db, component: primary}
spec:
  serviceName: db-primary
  replicas: 1
  selector: {matchLabels: {app: db, component: primary}}
  template:
    metadata:
      labels: {app: db, component: primary}
    spec:
      securityContext: {runAsUser: 999, runAsGroup: 999, fsGroup: 999}
      containers:
      - name: postgresql
        image: postgres:15
        securityContext: {readOnlyRootFilesystem: true}
        command: [sh, -e, /scripts/start.sh]
        env:
        - {name: PGDATA, value: /volume/data}
        - {name: POSTGRES_USER, value: shop}
        - {name: POSTGRES_PASSWORD_FILE, value: /secrets/password}
        - {name: POSTGRES_POSTGRES_PASSWORD_FILE, value: /secrets/postgres-password}
        - {name: POSTGRES_REPLICATION_MODE, value: master}
        ports: [{name: postgres, containerPort: 5432}]
        readinessProbe:
          exec: {command: [pg_isready, -q, -h, 127.0.0.1]}
          periodSeconds: 3
          timeoutSeconds: 5
        resources: {limits: {memory: 192Mi}}
        volumeMounts:
        - {name: data, mountPath: /volume}
        - {name: scripts, mountPath: /scripts}
        - {name: secrets, mountPath: /secrets}
        - {name: tmp, mountPath: /tmp}
      volumes:
      - {name: scripts, configMap: {name: db}}
      - {name: secrets, secret: {secretName: db}}
      - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: db-read}
spec:
  selector: {app: db, component: read}
  ports: [{name: postgres, port: 5432}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: db-read
  labels: {app: db, component: read}
spec:
  serviceName: db-read
  replicas: 2
  selector: {matchLabels: {app: db, component: read}}
  template:
    metadata:
      labels: {app: db, component: read}
    spec:
      securityContext: {runAsUser: 999, runAsGroup: 999, fsGroup: 999}
      containers:
      - name: postgresql
        image: postgres:15
        securityContext: {readOnlyRootFilesystem: true}
        command: [sh, -e, /scripts/start.sh]
        env:
        - {name: PGDATA, value: /volume/data}
        - {name: POSTGRES_USER, value: shop}
        - {name: POSTGRES_PASSWORD_FILE, value: /secrets/password}
        - {name: POSTGRES_POSTGRES_PASSWORD_FILE, value: /secrets/postgres-password}
        - {name: POSTGRES_REPLICATION_MODE, value: slave}
        - {name: POSTGRES_MASTER_HOST, value: db-primary}
        ports: [{name: postgres, containerPort: 5432}]
        readinessProbe:
          exec: {command: [pg_isready, -q, -h, 127.0.0.1]}
          periodSeconds: 3
          timeoutSeconds: 5
        resources: {limits: {memory: 192Mi}}
        volumeMounts:
        - {name: data, mountPath: /volume}
        - {name: scripts, mountPath: /scripts}
        - {name: secrets, mountPath: /secrets}
        - {name: tmp, mountPath: /tmp}
      volumes:
      - {name: scripts, configMap: {name: db}}
      - {name: secrets, secret: {secretName: db}}
      - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
