about: MariaDB with Galera, whose chart starts the cluster
supports: Galera 4 in MariaDB 10.5 to 12, where the chart starts the cluster
notes: |
  This policy never changes the data. Updates and drains wait until each member is synced again.
  After all members have stopped at once, starting the cluster again is left to the chart, and may need you.
level: basic
database:
  title: Galera
  manual: {title: Galera, page: galera.md}
  logic: Galera
  # Only the configuration tells Galera from MySQL, so it has no signs of its own.
  serverOf: mysql-basic
  elects: true
  remedies:
    allDown: >-
      After all members have stopped, one of them has to bootstrap the cluster. Choose the one with the highest seqno in its grastate.dat, or
      from `mariadbd --wsrep-recover`, because the others discard what it lacks. The chart's manual says how to bootstrap from that pod
  formedBy: [MARIADB_GALERA_CLUSTER_ADDRESS, --wsrep-new-cluster, safe_to_bootstrap, galera_new_cluster]
manifest:
  name: galera-basic-policy
  statefulSet: galera
  checksProgramsIn: allScripts
  scripts:
  - ../mysql-basic/scripts/check-data.sh
  - scripts/synced.sh
  - scripts/writes.sh
  - scripts/inspect.sh
  - scripts/monitor.sh
  - scripts/metric.sh
  - scripts/preflight.sh
  - ../mysql-basic/scripts/purge.sh
  - ../mysql-basic/scripts/backup-dump.sh
  - ../mysql-basic/scripts/backup-load.sh
  - ../mysql-basic/scripts/backup-verify.sh
  - ../mysql-basic/scripts/backup-inventory.sh
  - scripts/drill.sh
  - ../shared/stop-server.sh
