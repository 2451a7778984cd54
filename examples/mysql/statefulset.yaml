apiVersion: v1
kind: Secret
metadata:
  name: mysql
stringData:
  # Of the users `root` and `app`. Choose other ones. Group replication allows at most 32 bytes for root.
  root-password: change-me-too
  password: change-me
---
apiVersion: v1
kind: Service
metadata:
  name: mysql
spec:
  clusterIP: None
  # Members find each other by DNS name before they are ready.
  publishNotReadyAddresses: true
  selector:
    app: mysql
  ports:
  - name: mysql
    port: 3306
---
apiVersion: v1
kind: Service
metadata:
  name: mysql-primary
spec:
  selector:
    app: mysql
    stateful-guardian.io/role: primary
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
  annotations:
    # Flux would otherwise replace the variables of the shell in the command.
    kustomize.toolkit.fluxcd.io/substitute: disabled
spec:
  serviceName: mysql
  replicas: 3
  # After a restart of all, the first one to start may be any of them.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app: mysql
  template:
    metadata:
      labels:
        app: mysql
    spec:
      # The user mysql.
      securityContext:
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
      terminationGracePeriodSeconds: 120
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app: mysql
      containers:
      - name: mysql
        image: mysql:8.4
        # A server accepts no write before the policy has brought it into the group. One that has lost the group ends, so that this happens again.
        command:
        - sh
        - -c
        - >-
          exec mysqld --datadir=/var/lib/mysql/data --server-id=$((${POD_NAME##*-} + 1)) --report-host=$POD_NAME.mysql --skip-name-resolve
          --gtid-mode=ON --enforce-gtid-consistency=ON --super-read-only=ON
          --plugin-load-add='group_replication.so;mysql_clone.so'
          --group-replication-group-name=5f0c6c1e-8d1a-4b6e-9a57-3c2f1e7d4b90 --group-replication-start-on-boot=OFF
          --group-replication-communication-stack=MYSQL --group-replication-ssl-mode=REQUIRED --group-replication-recovery-use-ssl=ON
          --group-replication-unreachable-majority-timeout=20 --group-replication-autorejoin-tries=0 --group-replication-exit-state-action=ABORT_SERVER
          --group-replication-message-cache-size=128M
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: MYSQL_ROOT_PASSWORD
          valueFrom:
            secretKeyRef:
              name: mysql
              key: root-password
        - name: MYSQL_DATABASE
          value: app
        - name: MYSQL_USER
          value: app
        - name: MYSQL_PASSWORD
          valueFrom:
            secretKeyRef:
              name: mysql
              key: password
        ports:
        - name: mysql
          containerPort: 3306
        readinessProbe:
          exec:
            command:
            - sh
            - -c
            - >-
              MYSQL_PWD=$MYSQL_ROOT_PASSWORD mysql --user=root --host=127.0.0.1
              --execute='select member_state from performance_schema.replication_group_members where member_id = @@server_uuid' | grep ONLINE
          periodSeconds: 3
          timeoutSeconds: 5
        resources:
          requests:
            memory: 1Gi
          limits:
            memory: 2Gi
        volumeMounts:
        - name: data
          mountPath: /var/lib/mysql
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 2Gi
