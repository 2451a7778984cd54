# drill: --incident crash:primary,update
# images: rabbitmq
# RabbitMQ as most charts run it: peer discovery forms the cluster, the pods start in order, and the Erlang cookie is in a variable.
apiVersion: v1
kind: Secret
metadata:
  name: rabbitmq
stringData:
  # Of the user `app`. Choose another one.
  password: change-me
  # Whoever knows it can run any command in the servers. Choose another one.
  cookie: change-me
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: rabbitmq
data:
  rabbitmq.conf: |
    log.console = true
    vm_memory_high_watermark.absolute = 400MB
    cluster_formation.peer_discovery_backend = classic_config
    cluster_formation.classic_config.nodes.0 = rabbit@rabbitmq-0.rabbitmq
    cluster_formation.classic_config.nodes.1 = rabbit@rabbitmq-1.rabbitmq
    cluster_formation.classic_config.nodes.2 = rabbit@rabbitmq-2.rabbitmq
---
apiVersion: v1
kind: Service
metadata:
  name: rabbitmq
spec:
  clusterIP: None
  # Members find each other by DNS name before they are ready.
  publishNotReadyAddresses: true
  selector:
    app: rabbitmq
  ports:
  - name: epmd
    port: 4369
  - name: cluster
    port: 25672
---
apiVersion: v1
kind: Service
metadata:
  name: rabbitmq-client
spec:
  selector:
    app: rabbitmq
  ports:
  - name: amqp
    port: 5672
  - name: http
    port: 15672
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rabbitmq
  labels:
    app: rabbitmq
spec:
  serviceName: rabbitmq
  replicas: 3
  podManagementPolicy: OrderedReady
  selector:
    matchLabels:
      app: rabbitmq
  template:
    metadata:
      labels:
        app: rabbitmq
    spec:
      securityContext:
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
      containers:
      - name: rabbitmq
        image: rabbitmq:3.10-management
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: RABBITMQ_NODENAME
          value: rabbit@$(POD_NAME).rabbitmq
        - name: RABBITMQ_USE_LONGNAME
          value: "true"
        - name: RABBITMQ_DEFAULT_USER
          value: app
        - name: RABBITMQ_DEFAULT_PASS
          valueFrom:
            secretKeyRef:
              name: rabbitmq
              key: password
        - name: RABBITMQ_ERLANG_COOKIE
          valueFrom:
            secretKeyRef:
              name: rabbitmq
              key: cookie
        ports:
        - name: amqp
          containerPort: 5672
        - name: http
          containerPort: 15672
        readinessProbe:
          tcpSocket:
            port: amqp
          periodSeconds: 2
        resources:
          requests:
            cpu: 250m
            memory: 256Mi
          limits:
            memory: 640Mi
        volumeMounts:
        - name: data
          mountPath: /var/lib/rabbitmq/mnesia
        - name: config
          mountPath: /etc/rabbitmq/conf.d
      volumes:
      - name: config
        configMap:
          name: rabbitmq
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 1Gi
