# Keeps the CronJobs of the backups that policies declare. They also run while it is down, so one replica is enough.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: guardian-scheduler
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: guardian-scheduler
rules:
- apiGroups: [""]
  resources: [namespaces]
  verbs: [list, watch]
# The UID of this namespace tells a cluster from a rebuilt one.
- apiGroups: [""]
  resources: [namespaces]
  resourceNames: [kube-system]
  verbs: [get]
# It reads the ledgers and the definitions of repositories. The admission policy below limits what it writes.
- apiGroups: [""]
  resources: [configmaps]
  verbs: [list, watch, create, patch, delete]
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [list, watch]
- apiGroups: [batch]
  resources: [cronjobs, jobs]
  verbs: [list, watch]
# It asks whether the Jobs have their permissions, so that a missing RoleBinding is reported before a backup is due.
- apiGroups: [authorization.k8s.io]
  resources: [subjectaccessreviews]
  verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: guardian-scheduler
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: guardian-scheduler
subjects:
- kind: ServiceAccount
  name: guardian-scheduler
  namespace: stateful-guardian
---
# It reads the image of its own pod, which the Jobs get.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: guardian-scheduler
rules:
- apiGroups: [""]
  resources: [pods]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: guardian-scheduler
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: guardian-scheduler
subjects:
- kind: ServiceAccount
  name: guardian-scheduler
  namespace: stateful-guardian
---
# The scheduler writes one ConfigMap beside each ledger, from which the controller learns the schedules. RBAC cannot limit it to those.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: guardian-scheduler
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: [v1]
      resources: [configmaps]
      operations: [CREATE, UPDATE, DELETE]
      scope: Namespaced
  matchConditions:
  - name: is-by-the-scheduler
    expression: request.userInfo.username.startsWith('system:serviceaccount:') && request.userInfo.username.endsWith(':guardian-scheduler')
  variables:
  - name: maps
    expression: "[dyn(object), dyn(oldObject)].filter(map, map != null)"
  validations:
  - expression: >-
      variables.maps.all(map, map.metadata.name.startsWith('guardian-backups-') && has(map.data) && 'repository' in map.data
      && has(map.metadata.labels) && !('stateful-guardian.io/repository' in map.metadata.labels))
    message: the scheduler may change only its own ConfigMaps, whose names begin with guardian-backups-
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: guardian-scheduler
spec:
  policyName: guardian-scheduler
  validationActions: [Deny]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: guardian-scheduler
spec:
  replicas: 1
  # Two versions would each apply their own CronJobs.
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: guardian-scheduler
  template:
    metadata:
      labels:
        app.kubernetes.io/name: guardian-scheduler
    spec:
      serviceAccountName: guardian-scheduler
      priorityClassName: system-cluster-critical
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
      - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: scheduler
        image: stateful-guardian:0.5.0
        args: [scheduler]
        env:
        - name: GUARDIAN_INSTALLATION
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.namespace
        - name: GUARDIAN_IDENTITY
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.name
        ports:
        - name: probe
          containerPort: 8080
        livenessProbe:
          httpGet:
            path: /healthz
            port: probe
          timeoutSeconds: 10
          failureThreshold: 6
        resources:
          requests:
            cpu: 5m
            memory: 16Mi
          limits:
            memory: 256Mi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
