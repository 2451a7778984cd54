# drill: --incident crash:primary,update
# images: mongodb
# MongoDB as most charts run it: a configuration file, a password in a file, and a script beside the server that creates the replica set.
apiVersion: v1
kind: Secret
metadata:
  name: mongodb
stringData:
  # Of the user `root`. Choose another one.
  password: change-me
  # By this, the members know each other. Make your own: openssl rand -base64 756
  key: ChangeMeToo
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: mongodb
data:
  mongod.conf: |
    net:
      bindIpAll: true
    replication:
      replSetName: rs0
    security:
      keyFile: /tmp/key
    storage:
      dbPath: /data/db
      wiredTiger:
        engineConfig:
          cacheSizeGB: 0.25
    setParameter:
      shutdownTimeoutMillisForSignaledShutdown: 1000
  # A server without users accepts the first two commands from its own pod without a login.
  create.js: |
    // mongosh does not wait for the call in `return action()`, so its error would not be caught.
    function retry(action) {
      for (;;) {
        try { const result = action(); return result; } catch (error) { sleep(1000); }
      }
    }
    const admin = retry(() => connect("mongodb://127.0.0.1/admin?directConnection=true"));
    const password = fs.readFileSync(process.env.MONGO_INITDB_ROOT_PASSWORD_FILE, "utf8");
    // A member finds its full name in /etc/hosts. For a shorter one, DNS may still have the address of the previous pod.
    const member = ordinal => ({ _id: ordinal, host: "mongodb-" + ordinal + "." + process.env.DOMAIN + ":27017" });
    retry(() => admin.runCommand({ replSetInitiate: { _id: "rs0", members: [member(0)] } }));
    retry(() => admin.createUser({ user: "root", pwd: password, roles: ["root"] }));
    admin.auth("root", password);
    for (const ordinal of [1, 2]) {
      retry(() => {
        const { config } = admin.runCommand({ replSetGetConfig: 1 });
        admin.runCommand({ replSetReconfig: { ...config, version: config.version + 1, members: [...config.members, member(ordinal)] } });
      });
    }
---
apiVersion: v1
kind: Service
metadata:
  name: mongodb
spec:
  clusterIP: None
  # Members find each other by DNS name before they are ready.
  publishNotReadyAddresses: true
  selector:
    app: mongodb
  ports:
  - name: mongodb
    port: 27017
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: mongodb
  labels:
    app: mongodb
spec:
  serviceName: mongodb
  replicas: 3
  podManagementPolicy: OrderedReady
  selector:
    matchLabels:
      app: mongodb
  template:
    metadata:
      labels:
        app: mongodb
    spec:
      securityContext:
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
      containers:
      - name: mongodb
        image: mongo:7.0
        command:
        - sh
        - -ec
        - |
          # mongod refuses a key that its group can read, as that of a Secret's volume can.
          (umask 077; cat /etc/secrets/key > /tmp/key)
          if [ "$HOSTNAME" = mongodb-0 ] && [ ! -e /data/db/WiredTiger ]; then
            DOMAIN=$(hostname -d) HOME=/tmp mongosh --nodb --quiet /etc/mongo/create.js &
          fi
          exec mongod --config /etc/mongo/mongod.conf
        env:
        - name: MONGO_INITDB_ROOT_USERNAME
          value: root
        - name: MONGO_INITDB_ROOT_PASSWORD_FILE
          value: /etc/secrets/password
        ports:
        - name: mongodb
          containerPort: 27017
        readinessProbe:
          tcpSocket:
            port: mongodb
          periodSeconds: 2
        resources:
          requests:
            cpu: 250m
            memory: 512Mi
          limits:
            memory: 768Mi
        volumeMounts:
        - name: data
          mountPath: /data/db
        - name: config
          mountPath: /etc/mongo
        - name: secrets
          mountPath: /etc/secrets
      volumes:
      - name: config
        configMap:
          name: mongodb
      - name: secrets
        secret:
          secretName: mongodb
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 2Gi
