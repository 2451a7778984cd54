# drill: --incident evict:1,update
# images: galera
# A chart that starts the cluster by itself: in the first pod if its volume is new, and later in the pod that has stopped last.
apiVersion: v1
kind: Secret
metadata:
  name: galera
stringData:
  root-password: change-me
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: galera
data:
  galera.cnf: |
    [mysqld]
    datadir = /var/lib/mysql/data
    skip_name_resolve
    binlog_format = ROW
    innodb_autoinc_lock_mode = 2
    wsrep_on = ON
    wsrep_provider = /usr/lib/galera/libgalera_smm.so
    wsrep_cluster_address = gcomm://galera-0.galera-headless,galera-1.galera-headless,galera-2.galera-headless
    wsrep_sst_method = mariabackup
    wsrep_sst_auth = mysql:
  start.sh: |
    data=/var/lib/mysql/data
    if [ ! -d $data/mysql ] && [ "${HOSTNAME##*-}" = 0 ]; then
      mariadb-install-db --auth-root-socket-user=mysql --skip-test-db --skip-name-resolve --wsrep-on=OFF
      printf '%s;\n' 'flush privileges' "alter user root@localhost identified by '$MARIADB_ROOT_PASSWORD'" \
        "create user root identified by '$MARIADB_ROOT_PASSWORD'" 'grant all on *.* to root with grant option' | mariadbd --bootstrap --wsrep-on=OFF
      set -- --wsrep-new-cluster
    elif grep -qs '^safe_to_bootstrap: 1' $data/grastate.dat; then
      set -- --wsrep-new-cluster
    fi
    mkdir -p $data
    exec mariadbd --wsrep-node-address="$POD_IP" "$@"
---
apiVersion: v1
kind: Service
metadata:
  name: galera-headless
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app: galera
  ports:
  - name: galera
    port: 4567
---
apiVersion: v1
kind: Service
metadata:
  name: galera
spec:
  selector:
    app: galera
  ports:
  - name: mysql
    port: 3306
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: galera
  labels:
    app: galera
spec:
  serviceName: galera-headless
  replicas: 3
  selector:
    matchLabels:
      app: galera
  template:
    metadata:
      labels:
        app: galera
    spec:
      securityContext:
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
      containers:
      - name: mariadb
        image: mariadb:10.11
        command: [bash, -e, /etc/mysql/conf.d/start.sh]
        env:
        - name: POD_IP
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        - name: MARIADB_ROOT_PASSWORD
          valueFrom:
            secretKeyRef:
              name: galera
              key: root-password
        ports:
        - name: mysql
          containerPort: 3306
        - name: galera
          containerPort: 4567
        # Like that of many charts, this probe does not ask whether the member is synced.
        readinessProbe:
          exec:
            command: [sh, -c, 'MYSQL_PWD=$MARIADB_ROOT_PASSWORD mariadb --user=root --execute="select 1"']
          periodSeconds: 3
          timeoutSeconds: 5
        resources:
          requests:
            memory: 256Mi
          limits:
            memory: 1Gi
        volumeMounts:
        - name: data
          mountPath: /var/lib/mysql
        - name: config
          mountPath: /etc/mysql/conf.d
        - name: run
          mountPath: /run/mysqld
      volumes:
      - name: config
        configMap:
          name: galera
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
