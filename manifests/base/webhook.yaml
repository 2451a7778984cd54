# Injects into StatefulSets, checks policies, and denies what they forbid. It writes only in its own namespace.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: guardian-webhook
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: guardian-webhook
rules:
# RBAC cannot restrict a list to a label. This allows reading every ConfigMap of the cluster, although only labelled ones are requested.
- apiGroups: [""]
  resources: [configmaps]
  verbs: [list, watch]
- apiGroups: [scheduling.k8s.io]
  resources: [priorityclasses]
  verbs: [get, list, watch]
# They contain the paths at which the webhook is called.
- apiGroups: [admissionregistration.k8s.io]
  resources: [mutatingwebhookconfigurations, validatingwebhookconfigurations]
  resourceNames: [stateful-guardian]
  verbs: [get]
# A request to scale a StatefulSet or to evict a pod does not contain the object's labels, and no request contains those of its namespace.
# An eviction also waits for the other StatefulSets of a group.
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, list]
- apiGroups: [""]
  resources: [namespaces, pods]
  verbs: [get]
# A StatefulSet that is recreated without its pods gets the template that they carry, or they would be replaced. And a return to the
# template that last ran on the data is always allowed.
- apiGroups: [apps]
  resources: [controllerrevisions]
  verbs: [list]
- apiGroups: [""]
  resources: [pods]
  verbs: [list]
# A new StatefulSet must not start empty beside the PVCs of its predecessor.
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [list]
# The sidecar of `collect: agent` must be as large as a LimitRange demands, and must fit into the quotas.
- apiGroups: [""]
  resources: [limitranges, resourcequotas]
  verbs: [list]
# To check that the author of a policy may run commands in the pods of its namespace.
- apiGroups: [authorization.k8s.io]
  resources: [subjectaccessreviews]
  verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: guardian-webhook
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: guardian-webhook
subjects:
- kind: ServiceAccount
  name: guardian-webhook
  namespace: stateful-guardian
---
# The approved contents of policies, with the user who approved them, one key each, written by the webhook. Applying it again keeps its data, and
# the webhook writes it back after a replacement.
apiVersion: v1
kind: ConfigMap
metadata:
  name: guardian-approvals
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: guardian-webhook
rules:
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [guardian-approvals]
  verbs: [get, list, watch, update]
# To write the approvals back if the ConfigMap is deleted. `create` cannot be restricted to a name.
- apiGroups: [""]
  resources: [configmaps]
  verbs: [create]
# To report that a webhook configuration was deleted.
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
# For pods whose eviction waits. The names contain the UIDs of the pods, so the rights cannot be restricted to them.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, list, create, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: guardian-webhook
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: guardian-webhook
subjects:
- kind: ServiceAccount
  name: guardian-webhook
  namespace: stateful-guardian
---
apiVersion: v1
kind: Service
metadata:
  name: guardian-webhook
spec:
  selector:
    app.kubernetes.io/name: guardian-webhook
  ports:
  - name: https
    port: 443
    targetPort: https
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: guardian-webhook
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: guardian-webhook
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: guardian-webhook
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: guardian-webhook
  strategy:
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  template:
    metadata:
      labels:
        app.kubernetes.io/name: guardian-webhook
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "8080"
        prometheus.io/path: /metrics
    spec:
      serviceAccountName: guardian-webhook
      priorityClassName: system-cluster-critical
      nodeSelector:
        kubernetes.io/os: linux
      # After a node was lost, its pods are replaced elsewhere 30 s later, not five minutes.
      tolerations:
      - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        # Of the pods of one version: otherwise the new ones avoid those that they replace, and may meet on one node.
        matchLabelKeys: [pod-template-hash]
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: guardian-webhook
      containers:
      - name: webhook
        image: stateful-guardian:0.5.0
        args: [webhook]
        env:
        - name: GUARDIAN_INSTALLATION
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.namespace
        # The image from which guarded pods get the runner, which is the webhook's own. In production, both are pinned by digest.
        - name: GUARDIAN_IMAGE
          value: stateful-guardian:0.5.0
        ports:
        - name: https
          containerPort: 8443
        - name: probe
          containerPort: 8080
        # On a busy node, an answer can take seconds, and a restart would only make that worse.
        livenessProbe:
          httpGet:
            path: /healthz
            port: probe
          timeoutSeconds: 10
          failureThreshold: 6
        readinessProbe:
          httpGet:
            path: /readyz
            port: probe
          periodSeconds: 1
          timeoutSeconds: 2
        resources:
          requests:
            cpu: 100m
            memory: 32Mi
          limits:
            memory: 256Mi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        - name: certificates
          mountPath: /certificates
          readOnly: true
      volumes:
      - name: certificates
        secret:
          secretName: guardian-webhook-certificates
          # The Secret also contains the CA's key, which the webhook does not need.
          items:
          - key: tls.crt
            path: tls.crt
          - key: tls.key
            path: tls.key
          - key: ca.crt
            path: ca.crt
