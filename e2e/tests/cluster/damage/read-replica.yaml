# A replica of the StatefulSet mariadb, in a StatefulSet of its own. It uses the start script of that one.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: mariadb-read
  labels: {app: mariadb-read}
spec:
  serviceName: mariadb-read
  selector: {matchLabels: {app: mariadb-read}}
  template:
    metadata:
      labels: {app: mariadb-read}
    spec:
      securityContext: {runAsUser: 999, runAsGroup: 999, fsGroup: 999}
      containers:
      - name: mariadb
        image: mariadb:10.11
        command: [bash, -ec, 'HOSTNAME=replica-1; . /scripts/start.sh']
        env:
        - {name: MARIADB_ROOT_PASSWORD_FILE, value: /secrets/root-password}
        - {name: MARIADB_REPLICATION_MODE, value: slave}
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
