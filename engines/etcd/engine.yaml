about: etcd, whose members come and go
supports: etcd 3.4 to 3.7
notes: |
  Each pod is added to the cluster before its etcd starts, and leaves it before a scale-in removes the pod.
  The image needs a shell (/bin/sh with awk, grep and sed), which etcd's own image lacks: examples/etcd shows how to build one.
  etcd has to be configured by ETCD_ variables, because the scripts read them and start etcd with them. It refuses a flag whose variable is set, too.
level: full
frozen: true
canLoseWrites: [rules.majority-lost]
sameDatabaseAs: etcd-basic
manifest:
  name: etcd-policy
  statefulSet: etcd
  scripts:
  - scripts/add.sh
  - scripts/promote.sh
  - scripts/remove.sh
  - scripts/has-leader.sh
  - scripts/writes.sh
  - scripts/go-on-alone.sh
  - ../etcd-basic/scripts/backup.sh
  - scripts/drill.sh
needs:
- {variable: ETCD_NAME, write: "set it to the pod's name, and remove the flag --name if there is one: etcd refuses to start with both"}
- variable: ETCD_DATA_DIR
  write: >-
    set it to the folder that holds the data now, and remove the flag --data-dir if there is one: etcd refuses to start with both. For a new cluster,
    choose a folder below the mount point of the volume
- variable: ETCD_INITIAL_ADVERTISE_PEER_URLS
  write: >-
    set it to the member's present peer URL, for a new cluster to http://$(POD_NAME).SERVICE:2380, and remove the flag --initial-advertise-peer-urls
    if there is one: etcd refuses to start with both
- variable: ETCD_INITIAL_CLUSTER
  write: "name only the first pod in it, and remove the flag --initial-cluster if there is one: etcd refuses to start with both"
- not: "-2=http"
  if: [ETCD_INITIAL_CLUSTER]
  write: "name only the first pod in ETCD_INITIAL_CLUSTER: it creates the cluster alone, and the policy adds the others. Existing members ignore the variable"
- {port: 2379, write: "let etcd serve its clients there, without TLS"}
- {word: Parallel, write: "set `podManagementPolicy: Parallel`"}
- not: ETCD_ON_K8S
  write: "this image's start script adds and removes members, too. Use this policy only for a StatefulSet that starts etcd itself, as in examples/etcd"
- {not: ETCD_CERT_FILE, write: "the scripts connect without TLS, so this policy does not fit a cluster whose clients need TLS"}
- {variable: ETCDCTL_USER, if: [ETCD_ROOT_PASSWORD], write: "set it to root:$(ETCD_ROOT_PASSWORD), below that variable, so that etcdctl can log in"}
