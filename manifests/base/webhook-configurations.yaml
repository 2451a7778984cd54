# What the API server calls the webhook for. guardian-certs fills in the caBundle and the path of each webhook.
#
# Namespaces opt in with a label. kube-system, kube-node-lease and the guardian's own namespace are always excluded, because it must be
# possible to repair them while the webhook is down.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: stateful-guardian
  annotations:
    # AKS would add terms to each namespaceSelector, and a server-side apply would then conflict with them.
    admissions.enforcer/disabled: "true"
webhooks:
- name: statefulsets.stateful-guardian.io
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      name: guardian-webhook
      namespace: stateful-guardian
  rules:
  - apiGroups: [apps]
    apiVersions: [v1]
    resources: [statefulsets]
    operations: [CREATE, UPDATE]
    scope: Namespaced
  # Without the webhook, a request goes on after this timeout, unless the next entry refuses it.
  failurePolicy: Ignore
  timeoutSeconds: 2
  matchPolicy: Equivalent
  reinvocationPolicy: IfNeeded
  sideEffects: NoneOnDryRun
  namespaceSelector:
    matchLabels:
      stateful-guardian.io/enabled: "true"
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values: [kube-system, kube-node-lease, stateful-guardian]
# Repeats that call for a request that can destroy data, and refuses the request without an answer. An apply of the same manifest does not
# get here if the first call has restored the guardian's part. A condition cannot see the namespace, so the label fail-open switches this off.
- name: required-statefulsets.stateful-guardian.io
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      name: guardian-webhook
      namespace: stateful-guardian
  rules:
  - apiGroups: [apps]
    apiVersions: [v1]
    resources: [statefulsets]
    operations: [CREATE, UPDATE]
    scope: Namespaced
  matchConditions:
  - name: is-not-by-kubernetes-or-the-controller
    expression: >-
      !request.userInfo.username.endsWith(':guardian-controller') && !(request.userInfo.username in [
      'system:serviceaccount:kube-system:generic-garbage-collector', 'system:serviceaccount:kube-system:namespace-controller',
      'system:kube-controller-manager'])
  - name: is-guarded
    expression: >-
      oldObject == null ? object.metadata.?annotations[?'stateful-guardian.io/policy'].hasValue()
      : !has(oldObject.metadata.deletionTimestamp) && (oldObject.spec.template.?metadata.?annotations[?'stateful-guardian.io/injected'].hasValue() ||
      oldObject.metadata.?annotations[?'stateful-guardian.io/guarded-in-place'].hasValue())
  - name: is-neither-on-hold-nor-excluded
    expression: >-
      [object == null ? oldObject : object].all(set, !set.metadata.?annotations[?'stateful-guardian.io/hold'].hasValue() &&
      !(set.metadata.?annotations[?'stateful-guardian.io/inject'].orValue('').lowerAscii() in ['false', 'no', 'off', 'n', '0', 'disabled']))
  - name: can-destroy-data
    expression: >-
      object == null || oldObject == null || object.spec.template != oldObject.spec.template ||
      object.spec.?replicas.orValue(1) == 0 && oldObject.spec.?replicas.orValue(1) > 0
  failurePolicy: Fail
  timeoutSeconds: 10
  matchPolicy: Equivalent
  reinvocationPolicy: IfNeeded
  sideEffects: NoneOnDryRun
  namespaceSelector:
    matchLabels:
      stateful-guardian.io/enabled: "true"
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values: [kube-system, kube-node-lease, stateful-guardian]
    - key: stateful-guardian.io/fail-open
      operator: DoesNotExist
# Keeps the number of replicas until the members that a scale-in removes have left, if the policy has a `leave` hook.
- name: scales.stateful-guardian.io
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      name: guardian-webhook
      namespace: stateful-guardian
  rules:
  - apiGroups: [apps]
    apiVersions: [v1]
    resources: [statefulsets/scale]
    operations: [UPDATE]
    scope: Namespaced
  failurePolicy: Ignore
  timeoutSeconds: 2
  matchPolicy: Equivalent
  # In a second call, the number that the first one has restored would look like a new request.
  reinvocationPolicy: Never
  sideEffects: NoneOnDryRun
  namespaceSelector:
    matchLabels:
      stateful-guardian.io/enabled: "true"
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values: [kube-system, kube-node-lease, stateful-guardian]
# Keeps the guardian's labels in the selector of a Service. The webhook is called only for writes that would remove the label of serving pods,
# or that change a selector which was moved from a pod to a role. If it is down, the controller restores the label a moment later.
# It is also called when the controller changes a selector, which then keeps its field managers.
- name: services.stateful-guardian.io
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      name: guardian-webhook
      namespace: stateful-guardian
  rules:
  - apiGroups: [""]
    apiVersions: [v1]
    resources: [services]
    operations: [UPDATE]
    scope: Namespaced
  matchConditions:
  - name: would-drop-the-label
    expression: >-
      has(oldObject.spec.selector) && has(object.spec.selector) && (
      'stateful-guardian.io/serving' in oldObject.spec.selector && !('stateful-guardian.io/serving' in object.spec.selector)
      || has(oldObject.metadata.annotations) && 'stateful-guardian.io/pinned' in oldObject.metadata.annotations
      && object.spec.selector != oldObject.spec.selector
      || request.userInfo.username.endsWith(':guardian-controller') && object.spec.selector != oldObject.spec.selector)
  failurePolicy: Ignore
  timeoutSeconds: 2
  matchPolicy: Equivalent
  reinvocationPolicy: Never
  sideEffects: None
  namespaceSelector:
    matchLabels:
      stateful-guardian.io/enabled: "true"
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values: [kube-system, kube-node-lease, stateful-guardian]
# Gives the PVC of a new member the size that its policy asks for. The webhook is called only when the StatefulSet controller creates a PVC. If it is
# down, the controller expands the PVC as soon as that is bound.
- name: volumes.stateful-guardian.io
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      name: guardian-webhook
      namespace: stateful-guardian
  rules:
  - apiGroups: [""]
    apiVersions: [v1]
    resources: [persistentvolumeclaims]
    operations: [CREATE]
    scope: Namespaced
  matchConditions:
  - name: is-by-the-statefulset-controller
    expression: request.userInfo.username == 'system:serviceaccount:kube-system:statefulset-controller'
  failurePolicy: Ignore
  timeoutSeconds: 2
  matchPolicy: Equivalent
  reinvocationPolicy: Never
  sideEffects: None
  namespaceSelector:
    matchLabels:
      stateful-guardian.io/enabled: "true"
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values: [kube-system, kube-node-lease, stateful-guardian]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: stateful-guardian
  annotations:
    # AKS would add terms to each namespaceSelector, and a server-side apply would then conflict with them.
    admissions.enforcer/disabled: "true"
webhooks:
- name: policies.stateful-guardian.io
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      name: guardian-webhook
      namespace: stateful-guardian
  rules:
  - apiGroups: [""]
    apiVersions: [v1]
    resources: [configmaps]
    operations: [CREATE, UPDATE]
    scope: Namespaced
  # Policies are refused while the webhook is down. Nothing else is, because only they are selected.
  failurePolicy: Fail
  timeoutSeconds: 5
  matchPolicy: Equivalent
  # The last write to a policy that is being deleted removes its finalizer. That must not depend on the webhook.
  matchConditions:
  - name: is-not-being-deleted
    expression: oldObject == null || !has(oldObject.metadata.deletionTimestamp)
  # Whoever applies everything again, such as Flux, does not depend on the webhook either if the policy is the same.
  - name: is-changed
    expression: >-
      oldObject == null || object.?data != oldObject.?data || object.?binaryData != oldObject.?binaryData ||
      object.metadata.?labels[?'stateful-guardian.io/policy'] != oldObject.metadata.?labels[?'stateful-guardian.io/policy'] ||
      object.metadata.?annotations[?'stateful-guardian.io/approve'] != oldObject.metadata.?annotations[?'stateful-guardian.io/approve']
  # The approval of a policy is stored.
  sideEffects: NoneOnDryRun
  objectSelector:
    matchLabels:
      stateful-guardian.io/policy: "true"
  namespaceSelector:
    matchLabels:
      stateful-guardian.io/enabled: "true"
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values: [kube-system, kube-node-lease, stateful-guardian]
# Writes the deletion of a policy into the audit trail, and warns if a database needs that policy. It never denies.
- name: policy-deletions.stateful-guardian.io
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      name: guardian-webhook
      namespace: stateful-guardian
  rules:
  - apiGroups: [""]
    apiVersions: [v1]
    resources: [configmaps]
    operations: [DELETE]
    scope: Namespaced
  failurePolicy: Ignore
  timeoutSeconds: 2
  matchPolicy: Equivalent
  sideEffects: None
  objectSelector:
    matchLabels:
      stateful-guardian.io/policy: "true"
  namespaceSelector:
    matchLabels:
      stateful-guardian.io/enabled: "true"
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values: [kube-system, kube-node-lease, stateful-guardian]
- name: guards.stateful-guardian.io
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      name: guardian-webhook
      namespace: stateful-guardian
  rules:
  - apiGroups: [apps]
    apiVersions: [v1]
    resources: [statefulsets]
    operations: [CREATE, UPDATE, DELETE]
    scope: Namespaced
  - apiGroups: [apps]
    apiVersions: [v1]
    resources: [statefulsets/scale]
    operations: [UPDATE]
    scope: Namespaced
  - apiGroups: [""]
    apiVersions: [v1]
    resources: [persistentvolumeclaims]
    operations: [DELETE]
    scope: Namespaced
  # Without the webhook, a request goes on, unless one of the next two entries refuses it.
  failurePolicy: Ignore
  timeoutSeconds: 2
  matchPolicy: Equivalent
  sideEffects: None
  namespaceSelector:
    matchLabels:
      stateful-guardian.io/enabled: "true"
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values: [kube-system, kube-node-lease, stateful-guardian]
# Repeats that call for a request that can destroy data, and refuses the request without an answer. Its conditions are those of
# required-statefulsets.
- name: required-guards.stateful-guardian.io
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      name: guardian-webhook
      namespace: stateful-guardian
  rules:
  - apiGroups: [apps]
    apiVersions: [v1]
    resources: [statefulsets]
    operations: [CREATE, UPDATE, DELETE]
    scope: Namespaced
  matchConditions:
  - name: is-not-by-kubernetes-or-the-controller
    expression: >-
      !request.userInfo.username.endsWith(':guardian-controller') && !(request.userInfo.username in [
      'system:serviceaccount:kube-system:generic-garbage-collector', 'system:serviceaccount:kube-system:namespace-controller',
      'system:kube-controller-manager'])
  - name: is-guarded
    expression: >-
      oldObject == null ? object.metadata.?annotations[?'stateful-guardian.io/policy'].hasValue()
      : !has(oldObject.metadata.deletionTimestamp) && (oldObject.spec.template.?metadata.?annotations[?'stateful-guardian.io/injected'].hasValue() ||
      oldObject.metadata.?annotations[?'stateful-guardian.io/guarded-in-place'].hasValue())
  - name: is-neither-on-hold-nor-excluded
    expression: >-
      [object == null ? oldObject : object].all(set, !set.metadata.?annotations[?'stateful-guardian.io/hold'].hasValue() &&
      !(set.metadata.?annotations[?'stateful-guardian.io/inject'].orValue('').lowerAscii() in ['false', 'no', 'off', 'n', '0', 'disabled']))
  - name: can-destroy-data
    expression: >-
      object == null || oldObject == null || object.spec.template != oldObject.spec.template ||
      object.spec.?ordinals.?start.orValue(0) != oldObject.spec.?ordinals.?start.orValue(0) ||
      object.spec.?replicas.orValue(1) == 0 && oldObject.spec.?replicas.orValue(1) > 0
  failurePolicy: Fail
  timeoutSeconds: 10
  matchPolicy: Equivalent
  sideEffects: None
  namespaceSelector:
    matchLabels:
      stateful-guardian.io/enabled: "true"
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values: [kube-system, kube-node-lease, stateful-guardian]
    - key: stateful-guardian.io/fail-open
      operator: DoesNotExist
# Does so for a request to scale to zero, which shows neither the template nor the annotations of its StatefulSet.
- name: required-scales.stateful-guardian.io
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      name: guardian-webhook
      namespace: stateful-guardian
  rules:
  - apiGroups: [apps]
    apiVersions: [v1]
    resources: [statefulsets/scale]
    operations: [UPDATE]
    scope: Namespaced
  matchConditions:
  - name: is-not-by-kubernetes-or-the-controller
    expression: >-
      !request.userInfo.username.endsWith(':guardian-controller') && !(request.userInfo.username in [
      'system:serviceaccount:kube-system:generic-garbage-collector', 'system:serviceaccount:kube-system:namespace-controller',
      'system:kube-controller-manager'])
  - name: scales-to-zero
    expression: object.?spec.?replicas.orValue(0) == 0 && oldObject.?spec.?replicas.orValue(0) > 0
  failurePolicy: Fail
  timeoutSeconds: 10
  matchPolicy: Equivalent
  sideEffects: None
  namespaceSelector:
    matchLabels:
      stateful-guardian.io/enabled: "true"
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values: [kube-system, kube-node-lease, stateful-guardian]
    - key: stateful-guardian.io/fail-open
      operator: DoesNotExist
- name: evictions.stateful-guardian.io
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      name: guardian-webhook
      namespace: stateful-guardian
  rules:
  - apiGroups: [""]
    apiVersions: [v1]
    resources: [pods/eviction]
    operations: [CREATE]
    scope: Namespaced
  # Without the webhook, drains work as usual.
  failurePolicy: Ignore
  timeoutSeconds: 2
  matchPolicy: Equivalent
  # The webhook creates a Lease in its own namespace, but not in a dry run, which the Eviction's deleteOptions can request too.
  sideEffects: NoneOnDryRun
  namespaceSelector:
    matchLabels:
      stateful-guardian.io/enabled: "true"
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values: [kube-system, kube-node-lease, stateful-guardian]
# Updates pods in the order of their roles instead of their ordinals, if the policy says so. The webhook is called only when the StatefulSet controller
# deletes a guarded pod; once the controller has labelled the pod, the admission policy guardian-updates denies that before.
- name: updates.stateful-guardian.io
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      name: guardian-webhook
      namespace: stateful-guardian
  rules:
  - apiGroups: [""]
    apiVersions: [v1]
    resources: [pods]
    operations: [DELETE]
    scope: Namespaced
  matchConditions:
  - name: is-by-the-statefulset-controller
    expression: request.userInfo.username == 'system:serviceaccount:kube-system:statefulset-controller'
  failurePolicy: Ignore
  timeoutSeconds: 2
  matchPolicy: Equivalent
  sideEffects: None
  objectSelector:
    matchLabels:
      stateful-guardian.io/guarded: "true"
  namespaceSelector:
    matchLabels:
      stateful-guardian.io/enabled: "true"
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values: [kube-system, kube-node-lease, stateful-guardian]
- name: namespaces.stateful-guardian.io
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      name: guardian-webhook
      namespace: stateful-guardian
  rules:
  - apiGroups: [""]
    apiVersions: [v1]
    resources: [namespaces]
    operations: [CREATE, UPDATE, DELETE]
    scope: Cluster
  # Only the deletion of a protected namespace is denied. The other calls are for the audit trail, which shows who opted a namespace in or out,
  # or put it on hold.
  failurePolicy: Ignore
  timeoutSeconds: 2
  matchPolicy: Equivalent
  sideEffects: None
  # Matches if the stored object or the new one has the label.
  objectSelector:
    matchLabels:
      stateful-guardian.io/enabled: "true"
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values: [kube-system, kube-node-lease, stateful-guardian]
