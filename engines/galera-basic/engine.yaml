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
versions:
- revision: "df33dd8d81b75073"
  released: 7ffa2b7cd2f003e1d544b259d952c84986c18d6df9588dacaabdd41bfa77f622
  harm: makes dumps that lack MariaDB's row history, and whose events may be switched off
- revision: "036f8e4837fc88f0"
  released: 3b615c52de47bcb9e0770c7230b416144d6e29151859ed52277b920a58b20a53
  corrects: a check of the data before each start; dumps keep row history and the status of events, and loads restore whole accounts and large values
  worksBeside: [1]
- revision: "958dc7ed39678128"
  released: ad1b42afd962dfde50376b54dbcb584434e3e318050c458423f01939ccb0555d
  corrects: each warning and error of the preflight task names its rule, so that a scan tells risks from what was not checked
  worksBeside: [1, 2]
- revision: "b0f8b5975068edd1"
  released: c4a23b00c9f848433d2b44ed4544dca38dbc444f367403b59073f36525b0a743
  corrects: it reports what is running out; its pods get a PriorityClass; its checks take little CPU, and its scripts leave more of the size limits to your own
  worksBeside: [1, 2, 3]
- revision: "c3a3c7756bd57d19"
  released: 9e57d70953a6f939b424e90df1b3b83edbb06d8b8537d1b5b5a5194b6ad32501
  corrects: a missing or failing program is an error, and never gives a wrong answer; it logs in to MariaDB 11.4 and later without TLS; it has the task purge-binary-logs, which also works on a full volume; dumps have their position in the binary log
  worksBeside: [1, 2, 3, 4]
stages:
  charts: {seconds: 180, sampled: true}
