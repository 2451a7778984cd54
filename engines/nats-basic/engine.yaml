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
versions:
- revision: "0399908a3ae7f806"
  released: a43268ed843d6280a211afa4a590b6c940f4a75828d08e41263470710b5a8970
- revision: "95c901f640857dc3"
  released: 3d8ad5a0f4a464b80cd62a9984f703b69ac41aa9397d34d5eb1e830e31532b06
  corrects: each warning and error of the preflight task names its rule, so that a scan tells risks from what was not checked
  worksBeside: [1]
- revision: 25f5a067dc51b257
  released: 1d2005ab046682c1af692fdcc92606c537728cd6881e82a86e60e91930076467
  corrects: its pods get a PriorityClass; its checks take less CPU
  worksBeside: [1, 2]
with:
  monitorPort: {variable: HOOK_MONITOR_PORT, is: Port, example: "8222", found: true}
stages:
  charts: {seconds: 120, sampled: true}
