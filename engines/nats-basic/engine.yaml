about: NATS with or without JetStream, as a chart sets it up
supports: NATS 2.9 or later
notes: |
  NATS elects its leaders. The guardian updates and drains one pod at a time, and waits until its streams and consumers have caught up.
level: basic
database:
  title: NATS
  manual: {title: NATS, page: nats.md}
  signs:
    servers: [nats-server]
    images: [nats]
    probes: [js-enabled-only, js-server-only]
    port: 4222
  elects: true
  formsItself: true
  withoutShell: {repositories: [nats, library/nats, docker.io/nats], unlessTagHas: alpine}
  storesWith: [jetstream, store_dir, " -js"]
manifest:
  name: nats-policy
  statefulSet: nats
  scripts:
  - scripts/role.sh
  - scripts/writes.sh
  - scripts/monitor.sh
  - scripts/rejoin.sh
  - scripts/metrics.sh
  - scripts/preflight.sh
  - scripts/drill.sh
  - ../shared/stop-server.sh
with:
  monitorPort: {variable: HOOK_MONITOR_PORT, is: Port, example: "8222", found: true}
