about: PostgreSQL with streaming replication, one of whose replicas takes over when the primary goes or is lost
versions:
- revision: "606099a0013e4310"
with:
  primaryService: {variable: PRIMARY_SERVICE, is: Service, role: primary, example: postgres-primary}
needs:
- {variable: PGDATA, write: "set it to a folder within the volume, not to the volume itself"}
- {variable: PGUSER, write: "set it to the superuser, for psql"}
- {variable: PGPASSWORD, write: "set it to the superuser's password, from your Secret"}
- {variable: PGCONNECT_TIMEOUT, write: "set it to 3, so that no hook waits for a lost pod"}
- {word: runAsUser, write: "run the pod as the user postgres (999 in the public image), because hooks run as the container's user"}
- {word: cluster_name, if: [synchronous_standby_names], write: "add the argument --cluster_name=$(POD_NAME), by which the primary knows its replicas"}
- {word: Parallel, write: "set `podManagementPolicy: Parallel`"}
- {not: POSTGRESQL_VOLUME_DIR, write: "remove it, and use the official image as in examples/postgres: Bitnami's start script would choose the primary, too"}
