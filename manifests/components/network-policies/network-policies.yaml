# The webhook admits every caller, because a rule that misses an API server would turn all refusals off. This policy comes first, so that
# the next one never closes the port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: guardian-webhook
  namespace: stateful-guardian
  labels: {app.kubernetes.io/part-of: stateful-guardian}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: guardian-webhook}
  policyTypes: [Ingress]
  ingress:
  - ports:
    - {port: 8443, protocol: TCP}
---
# All pods of the guardian serve their probes and metrics, and call DNS and the API server. The rules name no addresses, because network
# plugins disagree on whether an address range matches an API server.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: guardian
  namespace: stateful-guardian
  labels: {app.kubernetes.io/part-of: stateful-guardian}
spec:
  podSelector:
    matchExpressions:
    - {key: app.kubernetes.io/name, operator: In, values: [guardian-certs, guardian-controller, guardian-scheduler, guardian-webhook]}
  policyTypes: [Ingress, Egress]
  ingress:
  - ports:
    - {port: 8080, protocol: TCP}
  egress:
  # DNS listens on 5353 in OpenShift, and on 8053 in Gardener.
  - ports:
    - {port: 53, protocol: UDP}
    - {port: 53, protocol: TCP}
    - {port: 5353, protocol: UDP}
    - {port: 5353, protocol: TCP}
    - {port: 8053, protocol: UDP}
    - {port: 8053, protocol: TCP}
  # HTTPS is also for notifications. API servers listen on 6443 with kubeadm and k3s, on 8443 with minikube, and on 16443 with MicroK8s.
  - ports:
    - {port: 443, protocol: TCP}
    - {port: 6443, protocol: TCP}
    - {port: 8443, protocol: TCP}
    - {port: 16443, protocol: TCP}
---
# The controller reads the agents of guarded pods.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: guardian-controller
  namespace: stateful-guardian
  labels: {app.kubernetes.io/part-of: stateful-guardian}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: guardian-controller}
  policyTypes: [Egress]
  egress:
  - ports:
    - {port: 9188, protocol: TCP}
