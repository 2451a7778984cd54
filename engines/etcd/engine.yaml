about: etcd, whose members come and go
versions:
- revision: "065e27bb5ce65b6e"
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
