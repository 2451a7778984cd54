# What `guardian dashboard` reads, for the namespace `shop` and the members of the group `shop-viewers`: replace both names. For the dashboard of all namespaces
# (-A), make the first Role a ClusterRole with a ClusterRoleBinding, and leave out `resourceNames` of the namespaces.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: guardian-viewer
  namespace: shop
rules:
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, list, watch]
# RBAC cannot restrict ConfigMaps by label: this allows reading all of them in the namespace.
- apiGroups: [""]
  resources: [pods, configmaps]
  verbs: [get, list, watch]
- apiGroups: ["", events.k8s.io]
  resources: [events]
  verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: guardian-viewer
  namespace: shop
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: guardian-viewer}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: Group, name: shop-viewers}
---
# For metrics, and for which policies are approved.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: guardian-viewer
  namespace: stateful-guardian
rules:
- apiGroups: [""]
  resources: [pods]
  verbs: [list]
# For metrics only. This reaches every port of every pod in the guardian's namespace.
- apiGroups: [""]
  resources: [pods/proxy]
  verbs: [get]
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [guardian-approvals]
  verbs: [get, list, watch]
- apiGroups: [apps]
  resources: [deployments]
  resourceNames: [guardian-webhook]
  verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: guardian-viewer-shop
  namespace: stateful-guardian
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: guardian-viewer}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: Group, name: shop-viewers}
---
# For whether the namespace is enabled or on hold.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: guardian-viewer-shop
rules:
- apiGroups: [""]
  resources: [namespaces]
  resourceNames: [shop]
  verbs: [get, list, watch]
- apiGroups: [scheduling.k8s.io]
  resources: [priorityclasses]
  verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: guardian-viewer-shop
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: guardian-viewer-shop}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: Group, name: shop-viewers}
