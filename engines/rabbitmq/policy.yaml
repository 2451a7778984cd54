apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels:
    app: rabbitmq
protect:
  quorum: majority
  disruptionBudget: true
update: {strategy: guarded}
# RabbitMQ's tools start an Erlang of their own, which takes seconds on a busy machine.
hooks:
  init:
    script: add.sh
    timeout: 10m
    onFailure: block
  position:
    script: position.sh
    alive: {script: alive.sh}
  restart:
    script: first.sh
    timeout: 2m
  join:
    script: grow.sh
    when: ready
    timeout: 5m
    retries: 10
  # A member is back when its replicas have caught up. A queue that was declared while this pod was away has no replica here yet.
  rejoin:
    script: grow.sh
    when: ready
    timeout: 5m
    retries: 10
  # Each queue has to keep its majority without the pod that goes.
  beforeUpdate:
    script: spread.sh
    timeout: 3m
    retries: 2
  leave:
    script: remove.sh
    target: any
    timeout: 5m
    retries: 10
    backoff: 2s
  preStop:
    script: stop.sh
    timeout: 90s
drill:
  write: {script: drill.sh}
  list: {script: drill.sh}
  members: {script: drill.sh}
  fill: {script: drill.sh}
