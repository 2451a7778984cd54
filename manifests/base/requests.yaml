# An annotation of a StatefulSet can ask for a switchover, approve an update, or accept the data. Whoever sets one needs the same
# permission as for the command that does it. The rule also covers the status, through which annotations can be changed as well.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: guardian-requests
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [apps]
      apiVersions: [v1]
      resources: [statefulsets, statefulsets/status]
      operations: [CREATE, UPDATE]
      scope: Namespaced
  variables:
  - name: requested
    expression: >-
      ['stateful-guardian.io/switchover-from', 'stateful-guardian.io/approve-update', 'stateful-guardian.io/accept-data'].filter(key,
      has(object.metadata.annotations) && key in object.metadata.annotations
      && (oldObject == null || oldObject.metadata.?annotations[?key] != object.metadata.?annotations[?key]))
  validations:
  - expression: >-
      size(variables.requested) == 0
      || authorizer.group('').resource('pods').subresource('exec').namespace(request.namespace).check('create').allowed()
    messageExpression: >-
      'the annotation ' + variables.requested[0] + ' requires permission to create pods/exec in namespace '
      + request.namespace + ', which ' + request.userInfo.username + ' does not have'
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: guardian-requests
spec:
  policyName: guardian-requests
  validationActions: [Deny]
