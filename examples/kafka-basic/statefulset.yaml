# drill: --incident crash:primary,update
# images: kafka
# Kafka as most charts run it: SASL on each listener, a configuration that the start script completes, and node ids that are not the ordinals.
apiVersion: v1
kind: Secret
metadata:
  name: kafka
# Choose other passwords.
stringData:
  client-password: change-me
  broker-password: change-me-too
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: kafka
data:
  server.properties: |
    process.roles=broker,controller
    controller.quorum.voters=100@kafka-0.kafka:9093,101@kafka-1.kafka:9093,102@kafka-2.kafka:9093
    listeners=CLIENT://:9092,CONTROLLER://:9093,INTERNAL://:9094
    listener.security.protocol.map=CLIENT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT,INTERNAL:SASL_PLAINTEXT
    controller.listener.names=CONTROLLER
    inter.broker.listener.name=INTERNAL
    sasl.enabled.mechanisms=PLAIN
    sasl.mechanism.inter.broker.protocol=PLAIN
    sasl.mechanism.controller.protocol=PLAIN
    log.dirs=/var/lib/kafka/data/logs
    # With acks=all, two brokers have each message.
    default.replication.factor=3
    min.insync.replicas=2
---
apiVersion: v1
kind: Service
metadata:
  name: kafka
spec:
  clusterIP: None
  # Members find each other by DNS name before they are ready.
  publishNotReadyAddresses: true
  selector:
    app: kafka
  ports:
  - name: controller
    port: 9093
  - name: internal
    port: 9094
---
apiVersion: v1
kind: Service
metadata:
  name: kafka-client
spec:
  selector:
    app: kafka
  ports:
  - name: client
    port: 9092
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kafka
  labels:
    app: kafka
  annotations:
    # Flux would replace the shell's variables in the command.
    kustomize.toolkit.fluxcd.io/substitute: disabled
spec:
  serviceName: kafka
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app: kafka
  template:
    metadata:
      labels:
        app: kafka
    spec:
      securityContext:
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
      containers:
      - name: kafka
        image: apache/kafka:3.9.1
        command:
        - sh
        - -ec
        - |
          plain='plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required'
          broker="username=\"broker\" password=\"$BROKER_PASSWORD\" user_broker=\"$BROKER_PASSWORD\""
          printf '%s\n' "node.id=$((100 + ${HOSTNAME##*-}))" \
            "advertised.listeners=CLIENT://$HOSTNAME.kafka:9092,INTERNAL://$HOSTNAME.kafka:9094" \
            "listener.name.client.$plain user_$KAFKA_CLIENT_USER=\"$KAFKA_CLIENT_PASSWORD\";" \
            "listener.name.internal.$plain $broker;" "listener.name.controller.$plain $broker;" |
            cat /config/server.properties - > /tmp/server.properties
          [ -e /var/lib/kafka/data/logs/meta.properties ] || /opt/kafka/bin/kafka-storage.sh format --cluster-id "$CLUSTER_ID" --config /tmp/server.properties
          exec /opt/kafka/bin/kafka-server-start.sh /tmp/server.properties
        env:
        # Make your own: kafka-storage.sh random-uuid
        - name: CLUSTER_ID
          value: c3RhdGVmdWwta2Fma2EtMQ
        - name: KAFKA_HEAP_OPTS
          value: -Xmx384m
        - name: LOG_DIR
          value: /tmp
        - name: KAFKA_CLIENT_USER
          value: app
        - name: KAFKA_CLIENT_PASSWORD
          valueFrom:
            secretKeyRef:
              name: kafka
              key: client-password
        - name: BROKER_PASSWORD
          valueFrom:
            secretKeyRef:
              name: kafka
              key: broker-password
        ports:
        - name: client
          containerPort: 9092
        - name: controller
          containerPort: 9093
        - name: internal
          containerPort: 9094
        readinessProbe:
          tcpSocket:
            port: client
          periodSeconds: 2
        resources:
          requests:
            cpu: 250m
            memory: 512Mi
          limits:
            memory: 768Mi
        volumeMounts:
        - name: data
          mountPath: /var/lib/kafka/data
        - name: config
          mountPath: /config
      volumes:
      - name: config
        configMap:
          name: kafka
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 2Gi
