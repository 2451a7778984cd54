about: PostgreSQL with streaming replication, one of whose replicas takes over when the primary goes or is lost
supports: PostgreSQL 15 to 18 and streaming replication
notes: |
  The policy creates the database, copies it to the standbys, and chooses the primary. Clients that write need the Service that selects it.
  A failover loses no commit only if the server has the argument `synchronous_standby_names` with the names of all pods.
  If the database runs already, run `guardian check` and `guardian adopt --bootstrapped` before its pods restart.
level: full
sameDatabaseAs: postgres-basic
failsOverAfter: 6s
manifest:
  name: postgres-policy
  statefulSet: postgres
  omitsComments: true
  checksProgramsIn: allScripts
  scripts:
  - scripts/role.sh
  - scripts/writes.sh
  - scripts/monitor.sh
  - ../postgres-basic/scripts/identity.sh
  - scripts/follow.sh
  - scripts/position.sh
  - scripts/first.sh
  - scripts/replaced.sh
  - scripts/follows.sh
  - scripts/connection-timeout.sh
  - scripts/hand-over.sh
  - scripts/leave.sh
  - scripts/let-go.sh
  - scripts/take-over.sh
  - scripts/preflight.sh
  - ../postgres-basic/scripts/inspect.sh
  - ../postgres-basic/scripts/reserve.sh
  - ../postgres-basic/scripts/store-password.sh
  - ../postgres-basic/scripts/reindex-collations.sh
  - ../postgres-basic/scripts/certificate.sh
  - ../postgres-basic/scripts/backup-dump.sh
  - ../postgres-basic/scripts/backup-load.sh
  - ../postgres-basic/scripts/backup-verify.sh
  - ../postgres-basic/scripts/compare.sh
  - scripts/drill.sh
  - ../shared/stop-server.sh
commands: [archive/server.sh, archive/replay.sh, archive/rescue.sh, archive/started.sh]
with:
  primaryService: {variable: PRIMARY_SERVICE, is: Service, role: primary, example: postgres-primary}
needs:
- {word: cluster_name, if: [synchronous_standby_names], write: "add the argument --cluster_name=$(POD_NAME), by which the primary knows its replicas"}
- {word: Parallel, write: "set `podManagementPolicy: Parallel`"}
- {not: POSTGRESQL_VOLUME_DIR, write: "use the policy postgres-basic, because this image's start script chooses the primary, too"}
