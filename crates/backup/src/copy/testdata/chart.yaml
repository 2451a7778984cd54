# A release as a chart renders it, with much that a copy must not keep.
- apiVersion: v1
  kind: Secret
  metadata: {name: db-login, namespace: shop}
  data: {url: cGc6Ly9kYi0wLmRiLnNob3Auc3Zj}
- apiVersion: v1
  kind: ConfigMap
  metadata: {name: db-config, namespace: shop}
  data: {peers: "db-0.db.shop.svc,db-1.db.shop.svc", home: /opt/db-3.7.0/bin}
- apiVersion: v1
  kind: ConfigMap
  metadata: {name: db-policy, namespace: shop, labels: {stateful-guardian.io/policy: "true"}}
  data:
    policy.yaml: |
      apiVersion: stateful-guardian.io/v1alpha1
      kind: GuardianPolicy
      selector: {matchLabels: {app: db}}
      protect: {priorityClassName: critical}
      update: {strategy: guarded, approval: true}
      tasks:
        upload: {command: [upload, db-client], schedule: 0 3 * * *}
- apiVersion: v1
  kind: Service
  metadata: {name: db, namespace: shop}
  spec: {clusterIP: None, selector: {app: db}, ports: [{port: 5432}]}
- apiVersion: v1
  kind: Service
  metadata: {name: db-client, namespace: shop, annotations: {external-dns.alpha.kubernetes.io/hostname: db.example}}
  spec: {clusterIP: 10.0.0.7, selector: {app: db, stateful-guardian.io/role: primary}, ports: [{port: 5432}]}
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: db, namespace: shop, labels: {app: db}, annotations: {meta.helm.sh/release-name: store}}
  spec:
    replicas: 2
    serviceName: db
    selector: {matchLabels: {app: db}}
    template:
      metadata: {labels: {app: db, app.kubernetes.io/instance: store}}
      spec:
        priorityClassName: critical
        topologySpreadConstraints:
        - {topologyKey: zone, labelSelector: {matchLabels: {app: db}}}
        - {topologyKey: node, labelSelector: {matchLabels: {app: web}}}
        containers:
        - name: db
          image: db
          args: [--join, db-0.db.shop.svc]
          envFrom: [{secretRef: {name: db-login}}]
          ports: [{containerPort: 5432}]
        volumes: [{name: config, configMap: {name: db-config}}]
    volumeClaimTemplates:
    - metadata: {name: data}
      spec: {resources: {requests: {storage: 1Gi}}}
