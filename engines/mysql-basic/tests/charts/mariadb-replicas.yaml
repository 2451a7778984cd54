# drill: --incident crash:replica,evict:primary,update
# images: galera
# MariaDB whose first pod is the primary. The others replicate from it asynchronously. The password is a file.
apiVersion: v1
kind: Secret
metadata: {name: mariadb}
stringData: {root-password: change-me}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: mariadb}
data:
  start.sh: |
    password=$(cat "$MARIADB_ROOT_PASSWORD_FILE") ordinal=${HOSTNAME##*-}
    if [ ! -d /var/lib/mysql/data/mysql ]; then
      mariadb-install-db --datadir=/var/lib/mysql/data --auth-root-authentication-method=normal --skip-test-db --skip-name-resolve
      printf '%s;\n' 'set sql_log_bin = 0' "alter user root@localhost identified by '$password'" "create user root identified by '$password'" \
        'grant all on *.* to root with grant option' > /run/mysqld/first.sql
      source="master_host = 'mariadb-0.mariadb-headless', master_user = 'root', master_password = '$password', master_connect_retry = 2"
      [ "$ordinal" = 0 ] || printf '%s;\n' "change master to $source, master_use_gtid = slave_pos" 'start slave' >> /run/mysqld/first.sql
      set -- --init-file=/run/mysqld/first.sql
    fi
    [ "$ordinal" = 0 ] || set -- "$@" --read-only
    exec mariadbd --datadir=/var/lib/mysql/data --server-id=$((ordinal + 1)) --log-bin=binlog --sync-binlog=1 --slave-net-timeout=5 --skip-name-resolve "$@"
---
apiVersion: v1
kind: Service
metadata: {name: mariadb-headless}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: mariadb}
  ports: [{name: mysql, port: 3306}]
---
apiVersion: v1
kind: Service
metadata: {name: mariadb}
spec:
  selector: {app: mariadb, statefulset.kubernetes.io/pod-name: mariadb-0}
  ports: [{name: mysql, port: 3306}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: mariadb
  labels: {app: mariadb}
spec:
  serviceName: mariadb-headless
  replicas: 2
  selector: {matchLabels: {app: mariadb}}
  template:
    metadata:
      labels: {app: mariadb}
    spec:
      securityContext: {runAsUser: 999, runAsGroup: 999, fsGroup: 999}
      containers:
      - name: mariadb
        image: mariadb:10.11
        command: [bash, -e, /scripts/start.sh]
        env: [{name: MARIADB_ROOT_PASSWORD_FILE, value: /secrets/root-password}]
        ports: [{name: mysql, containerPort: 3306}]
        readinessProbe:
          exec: {command: [sh, -c, 'MYSQL_PWD=$(cat /secrets/root-password) mariadb --user=root --execute="select 1"']}
          periodSeconds: 3
          timeoutSeconds: 5
        volumeMounts:
        - {name: data, mountPath: /var/lib/mysql}
        - {name: scripts, mountPath: /scripts}
        - {name: secrets, mountPath: /secrets}
        - {name: run, mountPath: /run/mysqld}
      volumes:
      - {name: scripts, configMap: {name: mariadb}}
      - {name: secrets, secret: {secretName: mariadb}}
      - {name: run, emptyDir: {}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
