# Reads are cluster-wide. Writes are limited to enabled namespaces, by a RoleBinding that `guardian enable` creates.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: guardian-controller
rules:
- apiGroups: [""]
  resources: [namespaces, nodes, pods, persistentvolumeclaims, configmaps, services]
  verbs: [get, list, watch]
# Only an Event of the kubelet tells whether a container was killed because of a failed probe, and, in time, that a pod is evicted.
- apiGroups: [""]
  resources: [events]
  verbs: [list, watch]
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, list, watch]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [get, list, watch]
- apiGroups: [groupsnapshot.storage.k8s.io]
  resources: [volumegroupsnapshotclasses]
  verbs: [list]
- apiGroups: [discovery.k8s.io]
  resources: [endpointslices]
  verbs: [list]
# Only a class that can expand a volume gets the advice to enlarge it.
- apiGroups: [storage.k8s.io]
  resources: [storageclasses]
  verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: guardian-controller
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: guardian-controller
subjects:
- kind: ServiceAccount
  name: guardian-controller
  namespace: stateful-guardian
---
# It is bound in each enabled namespace. Only components/all-namespaces binds it for the whole cluster.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: guardian-namespace
rules:
# An exec is authorized as `get` over WebSocket, and as `create` over SPDY.
- apiGroups: [""]
  resources: [pods/exec]
  verbs: [get, create]
# The last lines of a crashed server say whether its disk is full.
- apiGroups: [""]
  resources: [pods/log]
  verbs: [get]
# The labels of pods for their role and traffic, and the selectors of the Services that lead to them.
- apiGroups: [""]
  resources: [pods, services]
  verbs: [patch]
# The pod of a lost node, once its `fence` hook has proven that it cannot write.
- apiGroups: [""]
  resources: [pods]
  verbs: [delete]
- apiGroups: [""]
  resources: [pods/eviction]
  verbs: [create]
# More memory or CPU for a running container, if a rule has the action `resize`.
- apiGroups: [""]
  resources: [pods/resize]
  verbs: [patch]
# To scale in, once the `leave` hook of the last pod has succeeded.
- apiGroups: [apps]
  resources: [statefulsets/scale]
  verbs: [patch]
# The annotations that say how an update stands. This right does not include templates.
- apiGroups: [apps]
  resources: [statefulsets/status]
  verbs: [patch]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [create, patch, delete]
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [patch]
# Snapshots. `delete` is only for the key `keep` of a policy.
- apiGroups: [snapshot.storage.k8s.io]
  resources: [volumesnapshots]
  verbs: [get, list, create, patch, delete]
- apiGroups: [groupsnapshot.storage.k8s.io]
  resources: [volumegroupsnapshots]
  verbs: [get, create, delete]
# The ledgers. Their names vary, so RBAC cannot restrict the rights to them. A ledger is deleted only after its StatefulSet and the PVCs.
- apiGroups: [""]
  resources: [configmaps]
  verbs: [create, update, delete]
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
---
# The Leases of the leader election and of hand-overs, in the guardian's own namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: guardian-controller
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, list, watch, create, update, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: guardian-controller
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: guardian-controller
subjects:
- kind: ServiceAccount
  name: guardian-controller
  namespace: stateful-guardian
