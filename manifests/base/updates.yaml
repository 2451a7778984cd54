# During a guarded update, the controller labels the outdated pods. The API server then keeps the StatefulSet controller from deleting them,
# even if the webhook is slow or down. Evictions, and deletions by anybody else, are not affected.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: guardian-updates
spec:
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: [v1]
      resources: [pods]
      operations: [DELETE]
      scope: Namespaced
    objectSelector:
      matchLabels:
        stateful-guardian.io/awaits-update: "true"
  matchConditions:
  - name: is-by-the-statefulset-controller
    expression: request.userInfo.username == 'system:serviceaccount:kube-system:statefulset-controller'
  validations:
  - expression: >-
      has(oldObject.metadata.deletionTimestamp) || oldObject.status.phase != 'Running'
      || !oldObject.status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
    messageExpression: >-
      'a guarded update replaces this pod when it is its turn: see `guardian status -n ' + request.namespace
      + '`. If the guardian is down, this lets Kubernetes go on: kubectl label pods --all -n ' + request.namespace + ' stateful-guardian.io/awaits-update-'
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: guardian-updates
spec:
  policyName: guardian-updates
  validationActions: [Deny]
  matchResources:
    namespaceSelector:
      matchLabels:
        stateful-guardian.io/enabled: "true"
