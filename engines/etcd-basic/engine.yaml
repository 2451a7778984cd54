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
  dataFolderKeys: [data-dir, ETCD_DATA_DIR]
  remedies:
    lostMember: >-
      run `etcdctl member remove ID` and `etcdctl member add NAME --peer-urls URL` in another pod. Then start it on an empty volume, with the
      initial cluster state `existing`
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
  - scripts/inspect.sh
  - ../shared/stop-server.sh
with:
  clientCertificate: {variable: ETCDCTL_CERT, is: File, found: true, example: /etc/tls/client.crt}
  clientKey: {variable: ETCDCTL_KEY, is: File, found: true, example: /etc/tls/client.key}
  drillPort: {variable: DRILL_PORT, is: Port, found: true, example: "2379"}
