# The guardian's image, from which guarded pods install their runner too. It must stay in the registry for as long as pods run that were
# admitted with it. In a published chart, `tag` ends with the digest of the image, so that a tag of yours replaces both.
image:
  repository: stateful-guardian
  tag: ""                       # default: the version of the chart
  digest: ""                    # sha256:..., which pins the image
# For the guardian's own pods. Guarded pods pull the image too: they need the credentials in their own template or ServiceAccount, or on the nodes.
imagePullSecrets: []            # - name: registry

# Answers the API server.
webhook:
  replicas: 2
  # For clusters whose API servers reach only pods in the network of their node, such as EKS with an overlay network. The ports must be free there.
  hostNetwork:
    enabled: false
    port: 8443
    probePort: 8444
  resources:
    requests: {cpu: 100m, memory: 32Mi}
    limits: {memory: 256Mi}
# Runs the hooks. One of the replicas acts, the others take over.
controller:
  replicas: 2
  resources:
    requests: {cpu: 100m, memory: 32Mi}
    limits: {memory: 256Mi}
# Creates and renews the webhook's certificate.
certs:
  resources:
    requests: {cpu: 5m, memory: 16Mi}
    limits: {memory: 64Mi}
# Keeps the CronJobs of the backups that policies declare.
scheduler:
  resources:
    requests: {cpu: 5m, memory: 16Mi}
    limits: {memory: 256Mi}

# Gives the controller its permissions in each namespace with the label stateful-guardian.io/enabled=true, so that none needs a RoleBinding.
# Whoever may label a namespace can then enable it, and the controller may read the logs of all pods.
allNamespaces: false

# The repositories that policies may name for their backups. docs/repositories.md has the keys of a definition. The chart creates all
# that this page shows, except for the namespaces named here and for the Secret, which has the repository's name.
repositories: {}
#   restic:
#     namespace: backups
#     serviceAccountAnnotations: {}     # for a cloud identity
#     definition: {source: production, namespaces: [shop]}
# A proof starts a copy of a database in the namespace NAMESPACE-proofs. Give it the level of Pod Security that your databases have.
proofNamespaceLabels: {pod-security.kubernetes.io/enforce: baseline}

# Lets cert-manager issue the webhook's certificate instead.
certManager:
  enabled: false
  issuerRef: {}                 # an issuer that you have, such as {kind: ClusterIssuer, name: company}; default: a CA for this certificate alone

# ServiceMonitor, PodMonitor, alerts and a Grafana dashboard, for the Prometheus operator.
monitoring:
  enabled: false
  agents: false                 # also scrape the agents of guarded pods (`collect: agent`), which the controller exports too
  labels: {}                    # kube-prometheus-stack selects only objects with {release: NAME}, the name of its Helm release
  runbook: ""                   # address at which you read docs/runbook.md: the annotation runbook_url of the alerts links to its sections

# Posts problems to a chat, and calls a heartbeat address. docs/notifications.md has the keys of the Secret.
notifications:
  secret: notify                # the name of a Secret in the guardian's namespace; nothing is posted while it does not exist

# For a cluster that denies traffic by default. The guardian's pods may then reach DNS, HTTPS, the API server and the agents of guarded pods.
networkPolicies:
  enabled: false
  egressPorts: []               # further TCP ports, as for a chat or a proxy
  # Admits only the API servers to the webhook: their address ranges, or [konnectivity]. The pods konnectivity-agent in kube-system are
  # always admitted. A missing range turns all refusals off, so run `guardian check` afterwards.
  apiServers: []

# For all pods of the guardian.
priorityClassName: system-cluster-critical
nodeSelector: {kubernetes.io/os: linux}
tolerations:                    # replaced 30 s after their node was lost, not five minutes
- {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
- {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
affinity: {}
podLabels: {}
podAnnotations: {}

# For all objects.
labels: {}
annotations: {}
