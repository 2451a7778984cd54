about: OpenBao or Vault, as a chart sets it up
supports: OpenBao 2, or Vault 1.15 or later
notes: |
  The standbys are updated first, and the active pod last. The guardian never unseals: the next pod waits until you or auto-unseal have.
  With `updateStrategy: OnDelete`, an update begins when you run `guardian update approve`.
level: basic
database:
  title: OpenBao or Vault
  manual: {title: OpenBao and Vault, page: openbao.md}
  signs:
    servers: [bao server, vault server]
    tools: [agent, vault agent, bao agent]
    images: [openbao, vault]
    variables: [BAO_CLUSTER_ADDR, VAULT_CLUSTER_ADDR]
    probes: [bao status, vault status, /v1/sys/health]
    port: 8200
  elects: true
  remedies:
    lostMember: run `bao operator raft remove-peer ID` in the leader. Then start it on an empty volume, let it join the cluster, and unseal it
  formsItself: true
  storesWith: [storage raft, storage file]
manifest:
  name: openbao-policy
  statefulSet: vault
  scripts:
  - scripts/role.sh
  - scripts/writes.sh
  - scripts/rejoin.sh
  - scripts/step-down.sh
  - scripts/metrics.sh
  - scripts/preflight.sh
  - scripts/drill.sh
  - ../shared/stop-server.sh
with:
  port: {variable: HOOK_PORT, is: Port, example: "8200", found: true}
  tokenFile: {variable: HOOK_TOKEN_FILE, is: File, example: /etc/vault-token/token, found: true}
