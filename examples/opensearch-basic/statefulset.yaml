# drill: --incident update,scale-in
# images: opensearch-basic
# OpenSearch as its chart sets it up: each node has all roles, and is ready as soon as its port is open. The security plugin is off.
apiVersion: v1
kind: Service
metadata:
  name: opensearch-headless
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app: opensearch
  ports:
  - name: transport
    port: 9300
---
apiVersion: v1
kind: Service
metadata:
  name: opensearch
spec:
  selector:
    app: opensearch
  ports:
  - name: http
    port: 9200
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: opensearch
  labels:
    app: opensearch
spec:
  serviceName: opensearch-headless
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app: opensearch
  template:
    metadata:
      labels:
        app: opensearch
    spec:
      securityContext:
        runAsUser: 1000
        fsGroup: 1000
      containers:
      - name: opensearch
        image: opensearchproject/opensearch:3.5.0
        env:
        - name: node.name
          valueFrom:
            fieldRef: {fieldPath: metadata.name}
        - {name: network.host, value: 0.0.0.0}
        # A pod that has only an IPv6 address would otherwise publish 127.0.0.1.
        - name: network.publish_host
          valueFrom:
            fieldRef: {fieldPath: status.podIP}
        - {name: discovery.seed_hosts, value: opensearch-headless}
        - {name: cluster.initial_cluster_manager_nodes, value: "opensearch-0,opensearch-1,opensearch-2"}
        # Memory-mapped files would need a higher vm.max_map_count on the nodes.
        - {name: node.store.allow_mmap, value: "false"}
        - {name: DISABLE_SECURITY_PLUGIN, value: "true"}
        - {name: DISABLE_INSTALL_DEMO_CONFIG, value: "true"}
        - {name: OPENSEARCH_JAVA_OPTS, value: -Xms256m -Xmx256m}
        ports:
        - name: http
          containerPort: 9200
        - name: transport
          containerPort: 9300
        readinessProbe:
          tcpSocket:
            port: http
          periodSeconds: 2
        resources:
          requests:
            memory: 512Mi
          limits:
            memory: 1Gi
        volumeMounts:
        - name: data
          mountPath: /usr/share/opensearch/data
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 1Gi
