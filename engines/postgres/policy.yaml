apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels:
    app: postgres
protect:
  priorityClassName: stateful-guardian-database
  quorum: majority
  disruptionBudget: true
  # A primary alone acknowledges no write.
  minReplicas: 2
role:
  script: role.sh
  every: 2s
  # After a promotion, also by hand, the others follow, and the former primary is recreated: see replaced.sh.
  outdated: rejoin
writes:
  script: writes.sh
  on: "role:primary"
  timeout: 10s
identity: {script: identity.sh, on: "role:primary"}
inspect: {script: inspect.sh, every: 30s, timeout: 20s}
# SIGTERM would wait for all clients to leave.
stop: {script: stop-server.sh, every: 2s, env: {SERVER_PROGRAMS: postgres postmaster, STOP_SIGNAL: INT}}
reserve: {script: reserve.sh, every: 10s, timeout: 20s}
update: {strategy: guarded}
hooks:
  init:
    script: follow.sh
    # A copy that is cut off begins again, so it has to be longer than a copy of all data takes.
    timeout: 12h
    onFailure: block
  position:
    script: position.sh
    # It reads what has been written since the last checkpoint.
    timeout: 1h
    alive: {command: [sh, -c, 'exec pg_isready -q -d postgres -U "${PGUSER:-${POSTGRES_USER:-postgres}}" -h "${PRIMARY_SERVICE:=postgres-primary}"']}
  restart:
    script: first.sh
  rejoin:
    script: replaced.sh
    # PostgreSQL may have to recover first, and would begin again if its pod were recreated.
    timeout: 12h
    onFailure: recreate
  switchover:
    script: hand-over.sh
    target: "role:primary"
    timeout: 90s
    retries: 5
    backoff: 1s
  leave:
    script: leave.sh
    timeout: 3m
    retries: 2
  preStop:
    script: hand-over.sh
    timeout: 90s
  fence:
    script: let-go.sh
    target: all
  failover:
    script: take-over.sh
    after: 30s
    loss: none
tasks:
  dump: {script: backup-dump.sh, timeout: 12h}
  load: {script: backup-load.sh, target: "role:primary", timeout: 24h}
  verify: {script: backup-verify.sh, target: "role:primary", timeout: 12h}
  inventory: {script: compare.sh, target: "role:primary", timeout: 10m}
  preflight: {script: preflight.sh}
  store-password: {script: store-password.sh, target: "role:primary", timeout: 2m}
  reindex-collations: {script: reindex-collations.sh, target: "role:primary", timeout: 24h}
  reload-certificate: {script: certificate.sh, timeout: 1m, retries: 2}
  set-connection-timeout: {script: connection-timeout.sh, timeout: 15s, retries: 5}
monitor: {script: monitor.sh}
metrics:
- name: postgres_follows
  type: gauge
  help: "1 if this is the primary, or a replica that is connected to it"
  every: 10s
  script: follows.sh
- name: postgres_connection_timeout_missing
  type: gauge
  help: "1 if this standby streams with a primary_conninfo that lacks tcp_user_timeout"
  every: 30s
  script: connection-timeout.sh
- name: tls_certificate_expiry_timestamp_seconds
  type: gauge
  help: End of validity of the certificate that clients see
  labels: [port]
  script: certificate.sh
  every: 30s
  timeout: 20s
- name: tls_certificate_files_changed
  type: gauge
  help: "1 if the TLS files have changed since the server loaded them"
  script: certificate.sh
  every: 30s
  timeout: 20s
rules:
- name: renewed-certificate
  when: {metric: tls_certificate_files_changed, above: 0}
  do: [{run: reload-certificate}]
- name: missing-connection-timeout
  when: {metric: postgres_connection_timeout_missing, above: 0}
  do: [{run: set-connection-timeout}]
# A standby that was ahead of a promoted one cannot follow it. When it is recreated, follow.sh rewinds it.
- name: lost-its-primary
  when: {metric: postgres_follows, below: 1, for: 1m}
  do: [recreate]
drill:
  write: {script: drill.sh}
  session: {script: drill.sh}
  list: {script: drill.sh}
  fill: {script: drill.sh}
