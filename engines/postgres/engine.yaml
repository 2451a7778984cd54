about: PostgreSQL with streaming replication, one of whose replicas takes over when the primary goes or is lost
supports: PostgreSQL 15 to 18 and streaming replication
notes: |
  The policy creates the database, copies it to the standbys, and chooses the primary. Clients that write need the Service that selects it.
  A failover loses no commit only if the server has the argument `synchronous_standby_names` with the names of all pods.
  If the database runs already, run `guardian check` and `guardian adopt --bootstrapped` before its pods restart.
level: full
sameDatabaseAs: postgres-basic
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
commands: [archive/server.sh, archive/replay.sh, archive/rescue.sh, archive/started.sh]
versions:
- revision: "606099a0013e4310"
  released: 3c861214ffb5d76371d0a77327bfa0f578a01bf7827cb9762457dc7dc82362b4
  harm: can lose acknowledged writes, and logs the superuser's password, which you should change
- revision: "542281666663a878"
  released: f3e696d64cc8f38d00dd2849184a614217b3de61347eff91e57c774d5aeafa16
  corrects: safe scale-ins and switchovers, a reliable pg_rewind, and no password in the log
  worksBeside: [1]
  harm: can leave databases, grants and settings out of its dumps
- revision: "84df33d25b9f4143"
  released: b4f5d797c029671b952cf0c378d1b9d7a3ab7bb30296ba566e316c08db512423
  corrects: dumps that are complete or fail, loads that never replace data, and faster failovers
  worksBeside: [1, 2]
  harm: makes empty dumps if the image lacks sed and the CronJobs are those of 0.3.0 or earlier
- revision: "12950e41b9f0db81"
  released: 6325e1393ff012cb05428d902fbda38c14df2c93b7d9c2d1cd6fa4f7b09b7e09
  corrects: rejected passwords and changed collations are reported and can be repaired, and a renewed certificate is served without a restart
  worksBeside: [1, 2, 3]
  harm: makes empty dumps if the image lacks sed and the CronJobs are those of 0.3.0 or earlier
- revision: "ff2de7766e0b0ca6"
  released: 32fae6591a426d77fae73e6c709cacb6f563151b6e243769d1d35e998092f236
  corrects: a full disk leaves it readable; it reports what is running out; its pods get a PriorityClass; its checks take little CPU, dumps load into newer versions whatever their names are, and name a table that only an extension would restore
  worksBeside: [1, 2, 3, 4]
  harm: can stay read-only or drop WAL on a tight volume, and its CronJobs of 0.3.0 dump nothing without sed
- revision: "ebc82fbc85dba419"
  released: 20d3b3d00e6eedb92b3005333af1a68204efda0df08216c3cf80c2e7cac70151
  corrects: the read-only mode of a full volume ends with its cause, and gives up no WAL of yours; a missing or failing program is an error, and never gives a wrong answer; a user without a name can rewind, and init scripts may read unset variables
  worksBeside: [1, 2, 3, 4, 5]
with:
  primaryService: {variable: PRIMARY_SERVICE, is: Service, role: primary, example: postgres-primary}
needs:
- {variable: PGDATA, versions: [1], write: "set it to a folder within the volume, not to the volume itself. Move existing data into that folder first"}
- {variable: PGUSER, versions: [1], write: "set it to the superuser, for psql"}
- {variable: PGPASSWORD, versions: [1], write: "set it to the superuser's password, from your Secret"}
- {variable: PGCONNECT_TIMEOUT, versions: [1], write: "set it to 3, so that no hook waits for a lost pod"}
- {word: runAsUser, versions: [1], write: "run the pod as the user postgres (999 in the public image), because hooks run as the container's user"}
- {word: cluster_name, if: [synchronous_standby_names], write: "add the argument --cluster_name=$(POD_NAME), by which the primary knows its replicas"}
- {mount: /tmp, if: [readOnlyRootFilesystem], versions: [1], write: "mount an emptyDir there, or a restarted standby discards its data"}
- {word: Parallel, write: "set `podManagementPolicy: Parallel`"}
- {not: POSTGRESQL_VOLUME_DIR, write: "use the policy postgres-basic, because this image's start script chooses the primary, too"}
stages:
  incidents: {seconds: 540}
