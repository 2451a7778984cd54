# The roles for the backups that policies declare. The installation binds none of them. An administrator does, for each repository and
# each namespace that may use it, as docs/guide/kubectl.md shows.
#
# This one is for the scheduler, in the namespace of a repository.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: guardian-scheduler-jobs
rules:
- apiGroups: [batch]
  resources: [cronjobs]
  verbs: [get, create, patch, delete]
- apiGroups: [batch]
  resources: [jobs]
  verbs: [create, delete]
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  verbs: [create, patch]
# They tell why a Job does not start.
- apiGroups: [""]
  resources: [pods, events]
  verbs: [list]
---
# For the ServiceAccount of a repository, in the whole cluster.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: guardian-repository
rules:
# A Job runs only the tasks of an approved policy.
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [guardian-approvals]
  verbs: [get]
# A StorageClass shows whether a new PVC would get the folder of an old one, and whether a volume can grow.
- apiGroups: [storage.k8s.io]
  resources: [storageclasses]
  verbs: [list]
---
# For the ServiceAccount of a repository, in each namespace with databases.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: guardian-backups
rules:
# A backup runs a task in a pod, and records its result in the ledger. A proof copies the Secrets that the pods need.
- apiGroups: [""]
  resources: [pods/exec]
  verbs: [get, create]
- apiGroups: [""]
  resources: [namespaces, secrets, pods/log]
  verbs: [get]
- apiGroups: [""]
  resources: [configmaps]
  verbs: [get, list, create, update]
# A restore stops the pods, fills their volumes from pods of its own, and enlarges a volume that is too small.
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, create, patch, delete]
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [list, create, patch]
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, list, patch]
# Before it begins, it looks for what else takes part in the database, and for what would refuse its pods.
- apiGroups: [""]
  resources: [services, resourcequotas, limitranges]
  verbs: [list]
- apiGroups: [apps]
  resources: [deployments]
  verbs: [list]
- apiGroups: [batch]
  resources: [jobs]
  verbs: [list]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [list]
---
# For the ServiceAccount of a repository, in each namespace for proofs. A proof starts a copy of the database there.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: guardian-proofs
rules:
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get]
- apiGroups: [""]
  resources: [pods/exec]
  verbs: [get, create]
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, create, delete]
- apiGroups: [""]
  resources: [configmaps]
  verbs: [get, list, create, delete]
# Some clusters require this of whoever sets `blockOwnerDeletion`.
- apiGroups: [""]
  resources: [configmaps/finalizers]
  verbs: [update]
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [list, create, patch, delete]
- apiGroups: [""]
  resources: [secrets, services, serviceaccounts]
  verbs: [create]
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, create]
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  verbs: [get, create, patch]
