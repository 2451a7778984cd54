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
versions:
- revision: "55e2a35d2076ffee"
  released: 1ec50254a6745b0c976d8388848624454bf3bcf091a8da841fbe41de69397cd2
- revision: "0ec8a66331e982f5"
  released: c118aebf64d21ace47a92d150b0c9340355100769c7c1b189cdb8a6d52be25a8
  corrects: each warning and error of the preflight task names its rule, so that a scan tells risks from what was not checked
  worksBeside: [1]
- revision: b31c1a149096e1d6
  released: e9ef87beccb1239ffc7705323da216348fc91ecd445782411f7a3d12abeb6e63
  corrects: its pods get a PriorityClass; its checks take less CPU
  worksBeside: [1, 2]
with:
  port: {variable: HOOK_PORT, is: Port, example: "8200", found: true}
  tokenFile: {variable: HOOK_TOKEN_FILE, is: File, example: /etc/vault-token/token, found: true}
stages:
  charts: {seconds: 150, sampled: true}
