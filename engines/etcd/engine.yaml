about: etcd, whose members come and go
supports: etcd 3.4 to 3.7
notes: |
  Each pod is added to the cluster before its etcd starts, and leaves it before a scale-in removes the pod.
  The image needs a shell (/bin/sh with awk, grep and sed), which etcd's own image lacks: examples/etcd shows how to build one.
  etcd has to be configured by ETCD_ variables, because the scripts read them and start etcd with them. It refuses a flag whose variable is set, too.
level: full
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
versions:
- revision: "065e27bb5ce65b6e"
  released: ade2194aa65a157e92a3ee994ed757cf659bdf78c71fb89b4dad8f568b441f77
  harm: can delete a volume's data without a quorum, and lets a restored volume vote with its old Raft log
- revision: "996234e44d26f12d"
  released: faf96a057bff2b35f6ef5d0c2701f0878bf1d5335f706034cd3c5b3764226aca
  corrects: data is deleted only once the other members show a quorum, and rejoin waits until the member has caught up
  worksBeside: [1]
- revision: "0dfe9d9460e1af83"
  released: 99c1b1702a2f38e347c208c60f4b8dd4e39c2061c545870fb95d783597be4e4e
  corrects: backups work in images without a shell, and name the users, roles and leased keys that they lack
  worksBeside: [1, 2]
needs:
- {variable: POD_NAME, versions: [1], write: set it from metadata.name}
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
- {mount: /tmp, if: ['"readOnlyRootFilesystem":true'], versions: [1], write: mount an emptyDir there}
stages:
  incidents: {seconds: 300, sampled: true}
