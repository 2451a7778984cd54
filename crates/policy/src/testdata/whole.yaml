apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector: {matchLabels: {app: redis}, matchExpressions: [{key: tier, operator: NotIn, values: [test]}]}
container: redis
protect:
  priorityClassName: stateful-critical
  override: true
  quorum: majority
  disruptionBudget: true
  minReplicas: 2
  deletion: deny
  namespace: true
  spread: [kubernetes.io/hostname, topology.kubernetes.io/zone]
  evictionsWait: 30m
inject: {initOrder: "after:prepare", ownPreStop: keep, shell: "busybox:1.37-musl", inMemory: true, inPlace: false}
readyAfter: join
readyWithin: 5m
hooks:
  init: {onlyChecks: true, command: [init], onFailure: block, wait: forever}
  position: {command: [position], alive: {command: [redis-cli, ping], timeout: 1s}}
  restart: {command: [restart]}
  bootstrap: {command: [bootstrap], target: "ordinal:0", when: running}
  join: {command: [join], parallel: false}
  rejoin: {script: rejoin.sh, timeout: 60s, retries: 3, backoff: 5s, onFailure: recreate, target: self, when: running, parallel: true, firstStart: true}
  reinit: {command: [copy]}
  preStop: {command: [redis-cli, shutdown, save], timeout: 30s, wait: 5s}
  leave: {command: [leave], timeout: 60s, retries: 3, backoff: 5s, onFailure: continue, env: {WAIT: "5"}}
  afterLeave: {command: [unregister]}
  switchover: {command: [switchover], target: "role:primary", container: redis}
  beforeUpdate: {command: [before]}
  afterUpdate: {command: [after]}
  shutdown: {command: [shutdown], target: all}
  postMortem: {command: [core], target: any}
  freeze: {command: [freeze], hold: true, ready: frozen, max: 90s}
  thaw: {command: [thaw]}
  fence: {command: [fence], idempotent: true, target: all}
  failover: {command: [take-over], after: 20s, recovery: 1m, acks: 1, loss: lag}
role: {script: rejoin.sh, every: 2s, outdated: rejoin, pinned: move}
writes: {command: [probe], on: "role:primary", every: 5s}
metrics:
- {name: redis_connected_clients, type: gauge, help: "Clients", every: 30s, command: [clients], labels: [db], on: "role:primary"}
- {name: redis_errors_total, type: counter, every: 15s, command: [errors]}
collect: agent
rules:
- name: memory-pressure
  when: {usage: memory, above: 85%, for: 30s}
  until: {below: 75%, for: 60s}
  do: [shed, {run: throttle}]
  undo: [{run: unthrottle}]
  budget: {pods: 1, every: 5m}
- {name: crowded, when: {metric: redis_connected_clients, above: 1000.5}, until: {below: 900}, do: [switchover, freeze]}
- {name: broken, when: {cause: [Crash, OOMKilled], times: 3, within: 10m}, do: [rejoin, recreate]}
- {name: busy, when: {usage: cpu, above: 1500m}, do: [resize], resize: {cpu: {by: 500m, max: 4}, memory: {max: 1.5Gi}}}
- {name: full, when: {usage: disk, above: 90%, for: 5m}, until: {below: 80%}, do: [{run: throttle}]}
- {name: held-back, when: {usage: throttling, above: 25%, for: 1m}, do: [{run: throttle}]}
- {name: mute, when: {metric: redis_connected_clients, absent: true, for: 2m}, do: [recreate]}
- {name: errors, when: {metric: redis_errors_total, rate: 5m, above: 0.5}, until: {below: 0.1, for: 1m}, do: [{run: throttle}]}
- {name: idle, when: {usage: memory, below: 512Mi}, until: {above: 1Gi}, do: [{run: unthrottle}]}
- {name: wal, when: {usage: disk, volume: wal, above: 80%}, do: [resize], resize: {disk: {by: 10Gi, max: 1Ti}}}
volumes: {data: {size: 200Gi}}
tasks:
  throttle: {command: [redis-cli, config, set, maxclients, "100"]}
  unthrottle: {command: [redis-cli, config, set, maxclients, "10000"]}
  nightly: {script: rejoin.sh, target: "role:replica", schedule: "0 3 * * *", timeZone: Europe/Paris, startingDeadline: 1h, timeout: 1h}
  hourly: {script: rejoin.sh, schedule: "0 * * * *"}
  backup: {snapshot: true, schedule: "0 4 * * *", keep: 7}
  dump: {script: rejoin.sh}
  load: {script: rejoin.sh}
  verify: {script: rejoin.sh}
backup:
  repository: backups/restic
  schedule: "0 1 * * *"
  proofSchedule: "0 2 * * *"
  timeZone: Europe/Paris
  prove: true
  keep: {days: 2, daily: 7, weekly: 4, monthly: 6}
  restoreIfEmpty: false
  timeout: 2h
  shrinkLimit: 20%
  rateLimit: 20Mi
  withoutVolumes: [uploads]
  dataVolumes: [logs]
traffic: {services: [redis-clients], drain: {script: rejoin.sh}}
members: true
cache: false
acceptedOmissions: [plugin audit]
update: {strategy: guarded, approval: true, first: "ordinal:0", last: "role:primary", window: "Sat,Sun 22:00-05:00 UTC", snapshot: true, keep: 2}
drill:
  write: {command: [redis-cli, sadd, drill, "1"], timeout: 2s}
  session: {script: rejoin.sh}
  list: {command: [redis-cli, smembers, drill]}
  members: {script: rejoin.sh}
  fill: {script: rejoin.sh}
  env: {KEY: drill}
  loss: unreplicated
statefulSets: [redis]
group: {name: redis, order: 1}
identity: {script: rejoin.sh, container: redis, timeout: 5s, every: 10s, on: "role:primary", env: {KEY: id}}
inspect: {script: rejoin.sh, container: redis, timeout: 5s, every: 30s, on: "role:primary", env: {KEY: facts}}
stop: {script: rejoin.sh, every: 2s, env: {KEY: stop}}
warnAt: {volume: 90%, memory: 95%}
reserve: {script: rejoin.sh, container: redis, timeout: 5s, every: 10s, on: "role:primary", env: {KEY: space}}
sharedFunctions: true
monitor: {script: rejoin.sh, checks: [role, inspect], env: {KEY: session}}
