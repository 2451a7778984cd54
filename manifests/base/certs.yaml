# Creates the webhook's certificate, stores it in a Secret, and gives the API server the CA. No other component has the rights for that.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: guardian-certs
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: guardian-certs
rules:
# `create` cannot be restricted to a name, because the API server does not know the name yet when it authorizes the request.
- apiGroups: [""]
  resources: [secrets]
  verbs: [create]
- apiGroups: [""]
  resources: [secrets]
  resourceNames: [guardian-webhook-certificates]
  verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: guardian-certs
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: guardian-certs
subjects:
- kind: ServiceAccount
  name: guardian-certs
  namespace: stateful-guardian
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: guardian-certs
rules:
- apiGroups: [admissionregistration.k8s.io]
  resources: [mutatingwebhookconfigurations, validatingwebhookconfigurations]
  resourceNames: [stateful-guardian]
  verbs: [get, patch, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: guardian-certs
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: guardian-certs
subjects:
- kind: ServiceAccount
  name: guardian-certs
  namespace: stateful-guardian
---
# RBAC cannot limit a patch to some fields, or a new Secret to one name. Without these limits, guardian-certs could point a webhook at other
# resources and another server, or get the token of another ServiceAccount.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: guardian-certs
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [admissionregistration.k8s.io]
      apiVersions: [v1]
      resources: [mutatingwebhookconfigurations, validatingwebhookconfigurations]
      operations: [UPDATE]
    - apiGroups: [""]
      apiVersions: [v1]
      resources: [secrets]
      operations: [CREATE]
  matchConditions:
  - name: is-guardian-certs
    expression: request.userInfo.username.startsWith('system:serviceaccount:') && request.userInfo.username.endsWith(':guardian-certs')
  variables:
  # Everything but the caBundle and the path, in the new and in the old configuration.
  - name: fixed
    expression: >-
      [dyn(object), dyn(oldObject)].map(c, [
      dyn([c.metadata.?labels, c.metadata.?annotations, c.metadata.?ownerReferences, c.metadata.?finalizers]),
      dyn(c.?webhooks.orValue([]).map(w, [
      w.?name, w.clientConfig.?url, w.clientConfig.?service.?name, w.clientConfig.?service.?namespace, w.clientConfig.?service.?port,
      w.?rules, w.?matchPolicy, w.?matchConditions, w.?namespaceSelector, w.?objectSelector,
      w.?failurePolicy, w.?sideEffects, w.?timeoutSeconds, w.?admissionReviewVersions, w.?reinvocationPolicy
      ]))
      ])
  validations:
  - expression: >-
      request.operation != 'CREATE'
      || object.metadata.name == 'guardian-webhook-certificates' && dyn(object).?type.orValue('') != 'kubernetes.io/service-account-token'
    message: guardian-certs may create only the Secret guardian-webhook-certificates
    reason: Forbidden
  - expression: request.operation != 'UPDATE' || variables.fixed[0] == variables.fixed[1]
    message: guardian-certs may change only the caBundle and the path of a webhook
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: guardian-certs
spec:
  policyName: guardian-certs
  validationActions: [Deny]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: guardian-certs
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: guardian-certs
  template:
    metadata:
      labels:
        app.kubernetes.io/name: guardian-certs
    spec:
      serviceAccountName: guardian-certs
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
      containers:
      - name: certs
        image: stateful-guardian:0.5.0
        args: [certs]
        env:
        - name: GUARDIAN_INSTALLATION
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.namespace
        ports:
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
          timeoutSeconds: 10
        resources:
          requests:
            cpu: 5m
            memory: 16Mi
          limits:
            memory: 64Mi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
