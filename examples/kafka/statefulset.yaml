apiVersion: v1
kind: ConfigMap
metadata:
  name: kafka
data:
  server.properties: |
    controller.quorum.voters=0@kafka-0.kafka:9093,1@kafka-1.kafka:9093,2@kafka-2.kafka:9093
    controller.listener.names=CONTROLLER
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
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
  # Controllers find each other by DNS name before they are ready.
  publishNotReadyAddresses: true
  selector:
    app: kafka
  ports:
  - name: kafka
    port: 9092
  - name: controller
    port: 9093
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
  # No broker is ready before most controllers run.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app: kafka
  template:
    metadata:
      labels:
        app: kafka
    spec:
      # The user appuser.
      securityContext:
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app: kafka
      containers:
      - name: kafka
        image: apache/kafka:3.9.1
        command:
        - bash
        - -ec
        - |
          id=${POD_NAME##*-} roles=broker listeners=PLAINTEXT://:9092
          if ((id < 3)); then roles+=,controller listeners+=,CONTROLLER://:9093; fi
          printf '%s\n' "node.id=$id" "process.roles=$roles" "listeners=$listeners" "advertised.listeners=PLAINTEXT://$POD_NAME.kafka.$POD_NAMESPACE.svc:9092" |
            cat /config/server.properties - > /tmp/server.properties
          [ -e /var/lib/kafka/data/logs/meta.properties ] || /opt/kafka/bin/kafka-storage.sh format --cluster-id "$CLUSTER_ID" --config /tmp/server.properties
          /opt/kafka/bin/kafka-server-start.sh /tmp/server.properties &
          # When all stop, the last one would wait five minutes for the other controllers.
          trap 'kill $!; SECONDS=0; while kill -0 $! 2> /dev/null && ((SECONDS < 45)); do sleep 0.2; done; exit' TERM
          wait $!
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        # Make your own: kafka-storage.sh random-uuid
        - name: CLUSTER_ID
          value: c3RhdGVmdWwta2Fma2EtMQ
        - name: KAFKA_HEAP_OPTS
          value: -Xmx512m
        - name: LOG_DIR
          value: /tmp
        ports:
        - name: kafka
          containerPort: 9092
        - name: controller
          containerPort: 9093
        readinessProbe:
          tcpSocket:
            port: kafka
          periodSeconds: 5
        resources:
          requests:
            memory: 768Mi
          limits:
            memory: 1280Mi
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
