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
  - ../shared/stop-server.sh
with:
  port: {variable: HOOK_PORT, is: Port, example: "9200", found: true}
  user: {variable: HOOK_USER, is: Name, example: admin, found: true}
  passwordFile: {variable: HOOK_PASSWORD_FILE, is: File, example: /etc/opensearch-login/password, found: true}
  clientCertificate: {variable: CLIENT_CERTIFICATE_FILE, is: File, example: /usr/share/opensearch/config/admin.pem, found: true}
  clientKey: {variable: CLIENT_KEY_FILE, is: File, example: /usr/share/opensearch/config/admin-key.pem, found: true}
