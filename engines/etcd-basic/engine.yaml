about: etcd as its chart runs it
supports: etcd 3.4 to 3.7
notes: |
  The chart creates the cluster and manages its members. The policy updates the leader last, and waits until each member has caught up.
  The hooks take the port, TLS and the password from the running server. An image without a shell needs `inject.shell`.
level: basic
database:
  title: etcd
  manual: {title: etcd, page: etcd.md}
  logic: Etcd
  signs:
    servers: [etcd]
    images: [etcd]
    variables: [ETCD_INITIAL_, ETCD_DATA_DIR, ETCD_LISTEN_]
    decisive: [ETCD_DATA_DIR]
    probes: [etcdctl]
    port: 2379
  elects: true
  formedBy: [member add, ETCD_ON_K8S, discovery-srv, --discovery=, ETCD_DISCOVERY=]
  withoutShell: {repositories: [coreos/etcd, etcd-development/etcd], since: [3.4.23, 3.5.7]}
  releases:
  - {title: etcd, images: [etcd], numbers: 2, oldest: 3, upgrades: true, downgrades: true, stops: ["3.4", "3.5", "3.6"]}
  loginErrors: [rejects the hooks]
manifest:
  name: etcd-basic-policy
  statefulSet: etcd
  scripts:
  - scripts/role.sh
  - scripts/caught-up.sh
  - scripts/move-leader.sh
  - scripts/writes.sh
  - scripts/monitor.sh
  - scripts/quota.sh
  - scripts/preflight.sh
  - scripts/backup.sh
  - scripts/drill.sh
versions:
- revision: "a068182010a442d7"
  released: bd395e8acaa91d2519f7a59db88a02f844a65b99e640f0beffc225611b9f298d
- revision: "ac1ceeca8401f305"
  released: bd433bb6bf097e48a5a01a90ea9590acd59b0604e3f9d06b17e43dc3c77ca425
  corrects: backups work in images without a shell, and name the users, roles and leased keys that they lack
  worksBeside: [1]
- revision: "0872fba4abaefd30"
  released: 27141f47d15c4f674d3499a4cc062cc109dac135215051ba4d2b5fb9e07e624e
  corrects: each warning and error of the preflight task names its rule, so that a scan tells risks from what was not checked
  worksBeside: [1, 2]
- revision: a929db91f6812ac3
  released: f0b3152bdfac1399a63f88bf5d76a42c772d5c91465240361c7701d8db81a63d
  corrects: its pods get a PriorityClass; its checks take less CPU
  worksBeside: [1, 2, 3]
with:
  clientCertificate: {variable: ETCDCTL_CERT, is: File, found: true, example: /etc/tls/client.crt}
  clientKey: {variable: ETCDCTL_KEY, is: File, found: true, example: /etc/tls/client.key}
  drillPort: {variable: DRILL_PORT, is: Port, found: true, example: "2379"}
stages:
  charts: {seconds: 120, sampled: true}
  dumps:
    etcd: {seconds: 40}
