# The API server refuses each write and each exec of the controller in a namespace without the label. It cannot refuse a read, so the
# controller may read the logs of all pods. The policy comes first, so that the permissions never exist without it.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: guardian-all-namespaces
  labels: {app.kubernetes.io/part-of: stateful-guardian}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: ["", apps, policy, snapshot.storage.k8s.io, groupsnapshot.storage.k8s.io]
      apiVersions: ["*"]
      resources: ["*/*"]
      operations: ["*"]
      scope: Namespaced
  matchConditions:
  - name: is-by-the-controller
    expression: request.userInfo.username.startsWith('system:serviceaccount:') && request.userInfo.username.endsWith(':guardian-controller')
  validations:
  - expression: >-
      has(namespaceObject.metadata.labels) && 'stateful-guardian.io/enabled' in namespaceObject.metadata.labels
      && namespaceObject.metadata.labels['stateful-guardian.io/enabled'] == 'true'
      && !(request.namespace in ['kube-system', 'kube-node-lease'])
    message: the controller may change something only in a namespace with the label stateful-guardian.io/enabled=true
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: guardian-all-namespaces
  labels: {app.kubernetes.io/part-of: stateful-guardian}
spec:
  policyName: guardian-all-namespaces
  validationActions: [Deny]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: guardian-all-namespaces
  labels: {app.kubernetes.io/part-of: stateful-guardian}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: guardian-namespace
subjects:
- kind: ServiceAccount
  name: guardian-controller
  namespace: stateful-guardian
