about: etcd, whose members come and go
supports: etcd 3.4 to 3.7
notes: |
  Each pod is added to the cluster before its etcd starts, and leaves it before a scale-in removes the pod.
manifest:
  name: etcd-policy
  statefulSet: etcd
  scripts:
  - scripts/add.sh
  - scripts/promote.sh
  - scripts/remove.sh
  - scripts/has-leader.sh
  - scripts/go-on-alone.sh
versions:
- revision: "065e27bb5ce65b6e"
  released: ade2194aa65a157e92a3ee994ed757cf659bdf78c71fb89b4dad8f568b441f77
needs:
- {variable: POD_NAME, write: set it from metadata.name}
- {variable: ETCD_NAME, write: set it to $(POD_NAME)}
- {variable: ETCD_DATA_DIR, write: set it to a folder within the volume}
- {variable: ETCD_INITIAL_ADVERTISE_PEER_URLS, write: "set it to http://$(POD_NAME).SERVICE:2380"}
- {variable: ETCD_INITIAL_CLUSTER, write: name only the first pod in it}
- {port: 2379, write: "let etcd serve its clients there, without TLS"}
- {word: Parallel, write: "set `podManagementPolicy: Parallel`"}
- {not: ETCD_ON_K8S, write: "remove it, and start etcd with a `command` as in examples/etcd: the image's script would add and remove members, too"}
- {not: ETCD_CERT_FILE, write: "serve the clients without TLS, as the hooks expect"}
- {variable: ETCDCTL_USER, if: [ETCD_ROOT_PASSWORD], write: "set it to root:PASSWORD, for etcdctl"}
- {mount: /tmp, if: ['"readOnlyRootFilesystem":true'], write: mount an emptyDir there}
