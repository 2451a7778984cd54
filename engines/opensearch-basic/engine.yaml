about: OpenSearch as its chart runs it
supports: OpenSearch 2 or 3
notes: |
  The chart forms the cluster. The policy updates the cluster manager last, waits for the shards, and moves them away before a scale-in.
  An index without replicas is unavailable while its node restarts. OpenSearch cannot be downgraded, so an update has no way back.
level: basic
database:
  title: OpenSearch
  manual: {title: OpenSearch, page: opensearch.md}
  signs:
    servers: [opensearch, opensearch-docker-entrypoint.sh]
    images: [opensearch]
    tools: [dashboards, benchmark]
    variables: [OPENSEARCH_JAVA_OPTS, OPENSEARCH_NODE_, OPENSEARCH_CLUSTER_]
    probes: [_cluster/health]
    port: 9200
  elects: true
  formsItself: true
  releases:
  # A node refuses every downgrade, also to an earlier patch release.
  - title: OpenSearch
    images: [opensearch]
    numbers: 3
    oldest: 1
    upgrades: true
    stops: ["2.19"]
    movingTags: ["1.3", "2.19"]
    folders: [{path: /usr/share/opensearch/data}]
  dataFolderKeys: [path.data]
  loginErrors: [refuses each login]
manifest:
  name: opensearch-policy
  statefulSet: opensearch
  scripts:
  - scripts/role.sh
  - scripts/rejoin.sh
  - scripts/may-stop.sh
  - scripts/leave.sh
  - scripts/after-leave.sh
  - scripts/writes.sh
  - scripts/monitor.sh
  - scripts/identity.sh
  - scripts/metrics.sh
  - scripts/preflight.sh
  - scripts/drill.sh
versions:
- revision: "1aed2b0f78adefed"
  released: 11885657c27302464e70038bbb3e1a223e2ccf80ca8be7a2a890db947adec493
- revision: "8b1aef3d1f5ed794"
  released: 96e7c9cfac2a52ac859c92c82861a9e6a0bd799095f6dd40a370267a6948600c
  corrects: each warning and error of the preflight task names its rule, so that a scan tells risks from what was not checked
  worksBeside: [1]
- revision: ad96a2c685388c5f
  released: b54a28e65b9ac73147f0b3a81d5f951b73781b67bec8f35003fd42660571b3dd
  corrects: its pods get a PriorityClass; its checks take less CPU
  worksBeside: [1, 2]
with:
  port: {variable: HOOK_PORT, is: Port, example: "9200", found: true}
  user: {variable: HOOK_USER, is: Name, example: admin, found: true}
  passwordFile: {variable: HOOK_PASSWORD_FILE, is: File, example: /etc/opensearch-login/password, found: true}
  clientCertificate: {variable: CLIENT_CERTIFICATE_FILE, is: File, example: /usr/share/opensearch/config/admin.pem, found: true}
  clientKey: {variable: CLIENT_KEY_FILE, is: File, example: /usr/share/opensearch/config/admin-key.pem, found: true}
stages:
  charts: {seconds: 420, sampled: true}
