---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: shop-postgres-backup
  namespace: unguarded
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: guardian:unguarded:shop-postgres-backup
  namespace: shop
rules:
- apiGroups:
  - ""
  resourceNames:
  - shop
  resources:
  - namespaces
  verbs:
  - get
- apiGroups:
  - apps
  resourceNames:
  - postgres
  resources:
  - statefulsets
  verbs:
  - get
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - list
- apiGroups:
  - ""
  resources:
  - persistentvolumeclaims
  verbs:
  - list
- apiGroups:
  - ""
  resources:
  - configmaps
  verbs:
  - get
  - list
- apiGroups:
  - ""
  resources:
  - pods/exec
  verbs:
  - get
  - create
- apiGroups:
  - ""
  resourceNames:
  - guardian-ledger-postgres
  resources:
  - configmaps
  verbs:
  - update
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: guardian:unguarded:shop-postgres-backup
  namespace: shop
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: guardian:unguarded:shop-postgres-backup
subjects:
- kind: ServiceAccount
  name: shop-postgres-backup
  namespace: unguarded
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: guardian:unguarded:shop-postgres-backup
  namespace: stateful-guardian
rules:
- apiGroups:
  - ""
  resourceNames:
  - guardian-approvals
  resources:
  - configmaps
  verbs:
  - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: guardian:unguarded:shop-postgres-backup
  namespace: stateful-guardian
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: guardian:unguarded:shop-postgres-backup
subjects:
- kind: ServiceAccount
  name: shop-postgres-backup
  namespace: unguarded
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: shop-postgres-backup
  namespace: unguarded
spec:
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 43200
      backoffLimit: 3
      template:
        metadata:
          annotations:
            cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
            karpenter.sh/do-not-disrupt: "true"
          labels:
            stateful-guardian.io/job-for: restic-secret
        spec:
          containers:
          - args:
            - backup
            - create
            - postgres
            - --namespace=shop
            - --installation=stateful-guardian
            - --timeout=21600s
            - --expect-backups=25 3 * * * UTC
            - --expect-proofs=25 5 * * * UTC
            - --cluster-name=guard
            command:
            - /tmp/guardian
            env:
            - name: HOME
              value: /tmp
            - name: GOMAXPROCS
              value: "1"
            - name: GOMEMLIMIT
              value: "805306368"
            envFrom:
            - secretRef:
                name: restic
            image: restic/restic:0.18.1
            name: restic
            resources:
              limits:
                cpu: "1"
                memory: 1Gi
              requests:
                cpu: 50m
                ephemeral-storage: 1Gi
                memory: 256Mi
            securityContext:
              allowPrivilegeEscalation: false
              capabilities:
                drop:
                - ALL
              readOnlyRootFilesystem: true
              runAsGroup: 65532
              runAsNonRoot: true
              runAsUser: 65532
              seccompProfile:
                type: RuntimeDefault
            volumeMounts:
            - mountPath: /tmp
              name: tmp
          enableServiceLinks: false
          initContainers:
          - args:
            - backup
            - install
            - /tmp/guardian
            image: localhost/stateful-guardian:released-f954b2c
            name: install
            resources:
              limits:
                cpu: "1"
                memory: 1Gi
              requests:
                cpu: 50m
                memory: 256Mi
            securityContext:
              allowPrivilegeEscalation: false
              capabilities:
                drop:
                - ALL
              readOnlyRootFilesystem: true
              runAsGroup: 65532
              runAsNonRoot: true
              runAsUser: 65532
              seccompProfile:
                type: RuntimeDefault
            volumeMounts:
            - mountPath: /tmp
              name: tmp
          nodeSelector:
            kubernetes.io/os: linux
          restartPolicy: Never
          serviceAccountName: shop-postgres-backup
          volumes:
          - emptyDir: {}
            name: tmp
  schedule: 25 3 * * *
  timeZone: UTC
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: shop-postgres-log
  namespace: unguarded
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: guardian:unguarded:shop-postgres-log
  namespace: shop
rules:
- apiGroups:
  - ""
  resourceNames:
  - shop
  resources:
  - namespaces
  verbs:
  - get
- apiGroups:
  - apps
  resourceNames:
  - postgres
  resources:
  - statefulsets
  verbs:
  - get
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - list
- apiGroups:
  - ""
  resources:
  - persistentvolumeclaims
  verbs:
  - list
- apiGroups:
  - ""
  resources:
  - configmaps
  verbs:
  - get
  - list
- apiGroups:
  - ""
  resources:
  - pods/exec
  verbs:
  - get
  - create
- apiGroups:
  - ""
  resourceNames:
  - guardian-ledger-postgres
  resources:
  - configmaps
  verbs:
  - update
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: guardian:unguarded:shop-postgres-log
  namespace: shop
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: guardian:unguarded:shop-postgres-log
subjects:
- kind: ServiceAccount
  name: shop-postgres-log
  namespace: unguarded
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: guardian:unguarded:shop-postgres-log
  namespace: stateful-guardian
rules:
- apiGroups:
  - ""
  resourceNames:
  - guardian-approvals
  resources:
  - configmaps
  verbs:
  - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: guardian:unguarded:shop-postgres-log
  namespace: stateful-guardian
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: guardian:unguarded:shop-postgres-log
subjects:
- kind: ServiceAccount
  name: shop-postgres-log
  namespace: unguarded
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: shop-postgres-log
  namespace: unguarded
spec:
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 960
      backoffLimit: 0
      template:
        metadata:
          labels:
            stateful-guardian.io/job-for: restic-secret
        spec:
          containers:
          - args:
            - backup
            - log
            - postgres
            - --namespace=shop
            - --installation=stateful-guardian
            - --expect-log=*/4 * * * * UTC
            - --timeout=900s
            command:
            - /tmp/guardian
            env:
            - name: HOME
              value: /tmp
            - name: GOMAXPROCS
              value: "1"
            - name: GOMEMLIMIT
              value: "805306368"
            envFrom:
            - secretRef:
                name: restic
            image: restic/restic:0.18.1
            name: restic
            resources:
              limits:
                cpu: "1"
                memory: 1Gi
              requests:
                cpu: 50m
                ephemeral-storage: 1Gi
                memory: 256Mi
            securityContext:
              allowPrivilegeEscalation: false
              capabilities:
                drop:
                - ALL
              readOnlyRootFilesystem: true
              runAsGroup: 65532
              runAsNonRoot: true
              runAsUser: 65532
              seccompProfile:
                type: RuntimeDefault
            volumeMounts:
            - mountPath: /tmp
              name: tmp
          enableServiceLinks: false
          initContainers:
          - args:
            - backup
            - install
            - /tmp/guardian
            image: localhost/stateful-guardian:released-f954b2c
            name: install
            resources:
              limits:
                cpu: "1"
                memory: 1Gi
              requests:
                cpu: 50m
                memory: 256Mi
            securityContext:
              allowPrivilegeEscalation: false
              capabilities:
                drop:
                - ALL
              readOnlyRootFilesystem: true
              runAsGroup: 65532
              runAsNonRoot: true
              runAsUser: 65532
              seccompProfile:
                type: RuntimeDefault
            volumeMounts:
            - mountPath: /tmp
              name: tmp
          nodeSelector:
            kubernetes.io/os: linux
          restartPolicy: Never
          serviceAccountName: shop-postgres-log
          volumes:
          - emptyDir: {}
            name: tmp
  schedule: "*/4 * * * *"
  timeZone: UTC
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: shop-postgres-base
  namespace: unguarded
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: guardian:unguarded:shop-postgres-base
  namespace: shop
rules:
- apiGroups:
  - ""
  resourceNames:
  - shop
  resources:
  - namespaces
  verbs:
  - get
- apiGroups:
  - apps
  resourceNames:
  - postgres
  resources:
  - statefulsets
  verbs:
  - get
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - list
- apiGroups:
  - ""
  resources:
  - persistentvolumeclaims
  verbs:
  - list
- apiGroups:
  - ""
  resources:
  - configmaps
  verbs:
  - get
  - list
- apiGroups:
  - ""
  resources:
  - pods/exec
  verbs:
  - get
  - create
- apiGroups:
  - ""
  resourceNames:
  - guardian-ledger-postgres
  resources:
  - configmaps
  verbs:
  - update
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: guardian:unguarded:shop-postgres-base
  namespace: shop
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: guardian:unguarded:shop-postgres-base
subjects:
- kind: ServiceAccount
  name: shop-postgres-base
  namespace: unguarded
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: guardian:unguarded:shop-postgres-base
  namespace: stateful-guardian
rules:
- apiGroups:
  - ""
  resourceNames:
  - guardian-approvals
  resources:
  - configmaps
  verbs:
  - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: guardian:unguarded:shop-postgres-base
  namespace: stateful-guardian
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: guardian:unguarded:shop-postgres-base
subjects:
- kind: ServiceAccount
  name: shop-postgres-base
  namespace: unguarded
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: shop-postgres-base
  namespace: unguarded
spec:
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 43200
      backoffLimit: 0
      template:
        metadata:
          annotations:
            cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
            karpenter.sh/do-not-disrupt: "true"
          labels:
            stateful-guardian.io/job-for: restic-secret
        spec:
          containers:
          - args:
            - backup
            - base
            - postgres
            - --namespace=shop
            - --installation=stateful-guardian
            - --expect-log=*/4 * * * * UTC
            - --timeout=21600s
            - --if-due=25 3 * * * UTC
            command:
            - /tmp/guardian
            env:
            - name: HOME
              value: /tmp
            - name: GOMAXPROCS
              value: "1"
            - name: GOMEMLIMIT
              value: "805306368"
            - name: GUARDIAN_WEEKLY_BASE_BACKUPS
              value: "true"
            envFrom:
            - secretRef:
                name: restic
            image: restic/restic:0.18.1
            name: restic
            resources:
              limits:
                cpu: "1"
                memory: 1Gi
              requests:
                cpu: 50m
                ephemeral-storage: 1Gi
                memory: 256Mi
            securityContext:
              allowPrivilegeEscalation: false
              capabilities:
                drop:
                - ALL
              readOnlyRootFilesystem: true
              runAsGroup: 65532
              runAsNonRoot: true
              runAsUser: 65532
              seccompProfile:
                type: RuntimeDefault
            volumeMounts:
            - mountPath: /tmp
              name: tmp
          enableServiceLinks: false
          initContainers:
          - args:
            - backup
            - install
            - /tmp/guardian
            image: localhost/stateful-guardian:released-f954b2c
            name: install
            resources:
              limits:
                cpu: "1"
                memory: 1Gi
              requests:
                cpu: 50m
                memory: 256Mi
            securityContext:
              allowPrivilegeEscalation: false
              capabilities:
                drop:
                - ALL
              readOnlyRootFilesystem: true
              runAsGroup: 65532
              runAsNonRoot: true
              runAsUser: 65532
              seccompProfile:
                type: RuntimeDefault
            volumeMounts:
            - mountPath: /tmp
              name: tmp
          nodeSelector:
            kubernetes.io/os: linux
          restartPolicy: Never
          serviceAccountName: shop-postgres-base
          volumes:
          - emptyDir: {}
            name: tmp
  schedule: "*/10 * * * *"
  timeZone: UTC
---
apiVersion: v1
kind: Namespace
metadata:
  annotations:
    stateful-guardian.io/allow-deletion: "true"
    stateful-guardian.io/proof-of: shop/postgres
  labels:
    pod-security.kubernetes.io/enforce: baseline
    stateful-guardian.io/enabled: "true"
  name: shop-postgres-proof
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/part-of: stateful-guardian
  name: guardian-controller
  namespace: shop-postgres-proof
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: guardian-namespace
subjects:
- kind: ServiceAccount
  name: guardian-controller
  namespace: stateful-guardian
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  annotations:
    stateful-guardian.io/proof-of: shop/postgres
  name: guardian-proof-postgres
  namespace: shop-postgres-proof
spec:
  egress:
  - to:
    - podSelector: {}
  - ports:
    - port: 53
      protocol: UDP
    - port: 53
      protocol: TCP
    - port: 5353
      protocol: UDP
    - port: 5353
      protocol: TCP
    - port: 8053
      protocol: UDP
    - port: 8053
      protocol: TCP
  ingress:
  - from:
    - podSelector: {}
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: stateful-guardian
  podSelector: {}
  policyTypes:
  - Ingress
  - Egress
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: shop-postgres-proof
  namespace: unguarded
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: guardian:unguarded:shop-postgres-proof
  namespace: shop
rules:
- apiGroups:
  - ""
  resourceNames:
  - shop
  resources:
  - namespaces
  verbs:
  - get
- apiGroups:
  - apps
  resourceNames:
  - postgres
  resources:
  - statefulsets
  verbs:
  - get
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - list
- apiGroups:
  - ""
  resources:
  - persistentvolumeclaims
  verbs:
  - list
- apiGroups:
  - ""
  resources:
  - configmaps
  verbs:
  - get
  - list
- apiGroups:
  - ""
  resources:
  - pods/exec
  verbs:
  - get
  - create
- apiGroups:
  - ""
  resourceNames:
  - guardian-ledger-postgres
  resources:
  - configmaps
  verbs:
  - update
- apiGroups:
  - ""
  resources:
  - services
  verbs:
  - list
- apiGroups:
  - ""
  resourceNames:
  - postgres
  resources:
  - secrets
  verbs:
  - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: guardian:unguarded:shop-postgres-proof
  namespace: shop
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: guardian:unguarded:shop-postgres-proof
subjects:
- kind: ServiceAccount
  name: shop-postgres-proof
  namespace: unguarded
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: guardian:unguarded:shop-postgres-proof
  namespace: shop-postgres-proof
rules:
- apiGroups:
  - ""
  resourceNames:
  - shop-postgres-proof
  resources:
  - namespaces
  verbs:
  - get
- apiGroups:
  - apps
  resourceNames:
  - postgres
  resources:
  - statefulsets
  verbs:
  - get
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - list
- apiGroups:
  - ""
  resources:
  - persistentvolumeclaims
  verbs:
  - list
- apiGroups:
  - ""
  resources:
  - configmaps
  verbs:
  - get
  - list
- apiGroups:
  - ""
  resources:
  - pods/exec
  verbs:
  - get
  - create
- apiGroups:
  - apps
  resources:
  - statefulsets
  verbs:
  - create
- apiGroups:
  - ""
  resources:
  - services
  verbs:
  - create
- apiGroups:
  - ""
  resources:
  - configmaps
  verbs:
  - create
- apiGroups:
  - ""
  resources:
  - persistentvolumeclaims
  verbs:
  - create
- apiGroups:
  - networking.k8s.io
  resourceNames:
  - guardian-proof-postgres
  resources:
  - networkpolicies
  verbs:
  - get
- apiGroups:
  - ""
  resourceNames:
  - guardian-proof-postgres
  resources:
  - configmaps
  verbs:
  - delete
- apiGroups:
  - ""
  resourceNames:
  - guardian-proof-postgres
  resources:
  - configmaps/finalizers
  verbs:
  - update
- apiGroups:
  - ""
  resources:
  - serviceaccounts
  verbs:
  - create
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - create
  - delete
- apiGroups:
  - ""
  resources:
  - persistentvolumeclaims
  verbs:
  - patch
  - delete
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - create
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - create
- apiGroups:
  - ""
  resourceNames:
  - guardian-proof-postgres
  resources:
  - pods
  verbs:
  - get
  - delete
- apiGroups:
  - ""
  resourceNames:
  - guardian-proof-postgres
  resources:
  - pods/exec
  verbs:
  - get
  - create
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: guardian:unguarded:shop-postgres-proof
  namespace: shop-postgres-proof
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: guardian:unguarded:shop-postgres-proof
subjects:
- kind: ServiceAccount
  name: shop-postgres-proof
  namespace: unguarded
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: guardian:unguarded:shop-postgres-proof
  namespace: stateful-guardian
rules:
- apiGroups:
  - ""
  resourceNames:
  - guardian-approvals
  resources:
  - configmaps
  verbs:
  - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: guardian:unguarded:shop-postgres-proof
  namespace: stateful-guardian
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: guardian:unguarded:shop-postgres-proof
subjects:
- kind: ServiceAccount
  name: shop-postgres-proof
  namespace: unguarded
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: shop-postgres-proof
  namespace: unguarded
spec:
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 43200
      backoffLimit: 1
      template:
        metadata:
          annotations:
            cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
            karpenter.sh/do-not-disrupt: "true"
          labels:
            stateful-guardian.io/job-for: restic-secret
        spec:
          containers:
          - args:
            - backup
            - prove
            - postgres
            - --namespace=shop
            - --installation=stateful-guardian
            - --timeout=21600s
            - --expect-backups=25 3 * * * UTC
            - --expect-proofs=25 5 * * * UTC
            - --point-in-time=7
            - --image=localhost/stateful-guardian:released-f954b2c
            command:
            - /tmp/guardian
            env:
            - name: HOME
              value: /tmp
            - name: GOMAXPROCS
              value: "1"
            - name: GOMEMLIMIT
              value: "805306368"
            envFrom:
            - secretRef:
                name: restic
            image: restic/restic:0.18.1
            name: restic
            resources:
              limits:
                cpu: "1"
                memory: 1Gi
              requests:
                cpu: 50m
                ephemeral-storage: 1Gi
                memory: 256Mi
            securityContext:
              allowPrivilegeEscalation: false
              capabilities:
                drop:
                - ALL
              readOnlyRootFilesystem: true
              runAsGroup: 65532
              runAsNonRoot: true
              runAsUser: 65532
              seccompProfile:
                type: RuntimeDefault
            volumeMounts:
            - mountPath: /tmp
              name: tmp
          enableServiceLinks: false
          initContainers:
          - args:
            - backup
            - install
            - /tmp/guardian
            image: localhost/stateful-guardian:released-f954b2c
            name: install
            resources:
              limits:
                cpu: "1"
                memory: 1Gi
              requests:
                cpu: 50m
                memory: 256Mi
            securityContext:
              allowPrivilegeEscalation: false
              capabilities:
                drop:
                - ALL
              readOnlyRootFilesystem: true
              runAsGroup: 65532
              runAsNonRoot: true
              runAsUser: 65532
              seccompProfile:
                type: RuntimeDefault
            volumeMounts:
            - mountPath: /tmp
              name: tmp
          nodeSelector:
            kubernetes.io/os: linux
          restartPolicy: Never
          serviceAccountName: shop-postgres-proof
          volumes:
          - emptyDir: {}
            name: tmp
  schedule: 25 5 * * *
  timeZone: UTC
---
apiVersion: v1
data:
  backup: 25 3 * * * UTC
  generation: "95"
  log: "*/4 * * * * UTC"
  proof: 25 5 * * * UTC
kind: ConfigMap
metadata:
  labels:
    stateful-guardian.io/backup-schedule: "true"
  name: guardian-backups-postgres
  namespace: shop
