# drill: --incident crash,update
# images: mysql
# A single pod with its data in the root of the volume. Its start script does what the entry point of the public image does.
apiVersion: v1
kind: Secret
metadata:
  name: mysql
stringData:
  root-password: change-me
---
apiVersion: v1
kind: Service
metadata:
  name: mysql
spec:
  selector:
    app: mysql
  ports:
  - name: mysql
    port: 3306
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: mysql
  labels:
    app: mysql
spec:
  serviceName: mysql
  replicas: 1
  selector:
    matchLabels:
      app: mysql
  template:
    metadata:
      labels:
        app: mysql
    spec:
      securityContext:
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
      containers:
      - name: mysql
        image: mysql:8.4
        command:
        - sh
        - -ec
        - |
          if [ ! -d /var/lib/mysql/mysql ]; then
            printf '%s\n' "alter user root@localhost identified by '$MYSQL_ROOT_PASSWORD';" \
              "create user root identified by '$MYSQL_ROOT_PASSWORD';" 'grant all on *.* to root with grant option;' > /tmp/root.sql
            mysqld --initialize-insecure --datadir=/var/lib/mysql --init-file=/tmp/root.sql
            rm /tmp/root.sql
          fi
          exec mysqld --datadir=/var/lib/mysql --socket=/var/run/mysqld/mysqld.sock --skip-name-resolve
        env:
        - name: MYSQL_ROOT_PASSWORD
          valueFrom:
            secretKeyRef:
              name: mysql
              key: root-password
        ports:
        - name: mysql
          containerPort: 3306
        readinessProbe:
          exec:
            command: [sh, -c, 'MYSQL_PWD=$MYSQL_ROOT_PASSWORD mysql --user=root --host=127.0.0.1 --execute="select 1"']
          periodSeconds: 3
          timeoutSeconds: 5
        resources:
          requests:
            memory: 512Mi
          limits:
            memory: 1Gi
        volumeMounts:
        - name: data
          mountPath: /var/lib/mysql
        - name: run
          mountPath: /var/run/mysqld
      volumes:
      - name: run
        emptyDir: {}
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 2Gi
