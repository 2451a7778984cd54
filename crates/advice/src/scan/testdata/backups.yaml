# Objects beside the Redis `db` in the namespace `shop`, and whether they count as its backup. Its Service is `orders`, its pods have the label
# app: db, and its PVCs are data-db-0 to data-db-2. `changes` are values by their paths among the objects of the tests.

# CronJobs
- {case: a dump through the Service, counts: true, objects: [{is: job, run: redis-cli -h orders --rdb /out}]}
- {case: a dump of a pod, counts: true, objects: [{is: job, run: redis-cli -h db-0.db-pods --rdb /out}]}
- {case: a dump from another namespace, counts: true,
   objects: [{is: job, metadata: {namespace: tools}, run: redis-cli -h orders.shop.svc.cluster.local --rdb /out}]}
- {case: the guardian's backup, counts: true, objects: [{is: job, metadata: {namespace: backups}, run: backup create db --namespace=shop}]}
- {case: the guardian's proof, counts: false, objects: [{is: job, metadata: {namespace: backups}, run: backup prove db --namespace=shop}]}
- {case: a host in another namespace, counts: false, objects: [{is: job, run: redis-cli -h orders.bank.svc --rdb /out}]}
- {case: the same name in another namespace, counts: false, objects: [{is: job, metadata: {namespace: bank}, run: redis-cli -h orders --rdb /out}]}
- {case: another host, counts: false, objects: [{is: job, run: redis-cli -h other --rdb /out}]}
- {case: a suspended job, counts: false, objects: [{is: job, run: redis-cli -h orders --rdb /out, spec: {suspend: true}}]}
- {case: a day that never comes, counts: false, objects: [{is: job, run: redis-cli -h orders --rdb /out, spec: {schedule: 0 0 31 2 *}}]}
- {case: a day that seldom comes, counts: true, objects: [{is: job, run: redis-cli -h orders --rdb /out, spec: {schedule: 0 0 29 2 *}}]}
- {case: a dump in a comment, counts: false, objects: [{is: job, run: "# redis-cli --rdb /out\nredis-cli -h orders ping"}]}
- {case: a job that is only called a backup, counts: false, objects: [{is: job, metadata: {name: backup}, run: tidy --redis orders}]}
- {case: a dump of another database that names this one too, counts: false, objects: [{is: job, run: REDIS=orders pg_dump -h pg}]}
- {case: an image for backups of Redis, counts: true, objects: [{is: job, image: redis-backup, run: --host orders}]}
- {case: an image for backups of another database, counts: false, objects: [{is: job, image: mysql-backup, run: --cache orders}]}
- case: a script that dumps
  counts: true
  objects:
  - {is: job, run: sh /scripts/night.sh, volumes: [{configMap: {name: daily}}]}
  - {is: map, data: {night.sh: redis-cli -h orders --rdb /out}}
- case: a script beside one that dumps, with settings that have such a word
  counts: false
  objects:
  - {is: job, run: sh /scripts/tidy.sh, volumes: [{configMap: {name: daily}}]}
  - {is: map, data: {night.sh: redis-cli -h orders --rdb /out, tidy.sh: "# no --rdb\nredis-cli -h orders flushall", app.conf: minidump backup}}
- {case: a copy of the volume, counts: true, objects: [{is: job, run: restic backup /mnt, volumes: [{persistentVolumeClaim: {claimName: data-db-0}}]}]}
- {case: a copy of another volume, counts: false,
   objects: [{is: job, run: REDIS=orders restic backup /mnt, volumes: [{persistentVolumeClaim: {claimName: uploads}}]}]}

# The pod
- {case: a place for an archive, counts: true, objects: [], changes: {/0/spec/template/spec/containers/0/env: [{name: WALG_S3_PREFIX, value: 's3://b'}]}}
- {case: an archive that is off, counts: false, objects: [],
   changes: {/0/spec/template/spec/containers/0/env: [{name: WALG_S3_PREFIX, value: ''}, {name: PGBACKREST_ENABLED, value: 'false'}]}}

# Velero
- {case: Velero takes everything, counts: true, objects: [{is: velero}]}
- case: Velero copies a dump that its hook has made
  counts: true
  objects: [{is: velero, spec: {template: {snapshotVolumes: false, hooks: {resources: [{pre: [{exec: {command: [redis-cli, --rdb, /dumps/a]}}]}]}}}}]
  changes: &dumps
    /0/spec/template/metadata/annotations: {backup.velero.io/backup-volumes: dumps}
    /0/spec/template/spec/containers/0/volumeMounts: [{name: data, mountPath: /data}, {name: dumps, mountPath: /dumps}]
- case: Velero leaves the dump of its hook in the pod
  counts: false
  objects: [{is: velero, spec: {template: {snapshotVolumes: false, hooks: {resources: [{pre: [{exec: {command: [redis-cli, --rdb, /tmp/a]}}]}]}}}}]
  changes: *dumps
- {case: Velero selects the pods, counts: true,
   objects: [{is: velero, spec: {template: {includedNamespaces: ['sh*'], labelSelector: {matchLabels: {app: db}}}}}]}
- {case: Velero selects the PVCs, counts: true, objects: [{is: velero, spec: {template: {labelSelector: {matchLabels: {keep: weekly}}}}}],
   changes: {/0/spec/volumeClaimTemplates/0/metadata/labels: {keep: weekly}}}
- {case: Velero selects something else, counts: false, objects: [{is: velero, spec: {template: {labelSelector: {matchLabels: {app: web}}}}}]}
- {case: Velero takes another namespace, counts: false, objects: [{is: velero, spec: {template: {includedNamespaces: [bank]}}}]}
- {case: Velero leaves the namespace out, counts: false, objects: [{is: velero, spec: {template: {excludedNamespaces: [shop]}}}]}
- {case: Velero takes only Secrets, counts: false, objects: [{is: velero, spec: {template: {includedResources: [secrets]}}}]}
- {case: Velero takes only volumes, counts: true, objects: [{is: velero, spec: {template: {includedResources: [pvc, pv]}}}]}
- {case: Velero leaves PVCs out, counts: false, objects: [{is: velero, spec: {template: {excludedNamespaceScopedResources: [persistentvolumeclaims]}}}]}
- {case: Velero leaves Events out, counts: true, objects: [{is: velero, spec: {template: {excludedResources: [events]}}}]}
- {case: Velero has refused the Schedule, counts: false, objects: [{is: velero, status: {phase: FailedValidation}}]}
- {case: Velero is paused, counts: false, objects: [{is: velero, spec: {paused: true}}]}
- {case: Velero makes no snapshots, counts: false, objects: [{is: velero, spec: {template: {snapshotVolumes: false}}}]}
- {case: Velero copies the files, counts: true, objects: [{is: velero, spec: {template: {snapshotVolumes: false, defaultVolumesToFsBackup: true}}}]}
- {case: the pod asks for a copy of its data, counts: true, objects: [{is: velero, spec: {template: {snapshotVolumes: false}}}],
   changes: {/0/spec/template/metadata/annotations: {backup.velero.io/backup-volumes: 'logs,data'}}}
- {case: the pod asks for a copy of its logs, counts: false, objects: [{is: velero, spec: {template: {snapshotVolumes: false}}}],
   changes: {/0/spec/template/metadata/annotations: {backup.velero.io/backup-volumes: logs}}}
- {case: the pod declines the copy, counts: false, objects: [{is: velero, spec: {template: {snapshotVolumes: false, defaultVolumesToFsBackup: true}}}],
   changes: {/0/spec/template/metadata/annotations: {backup.velero.io/backup-volumes-excludes: data}}}
- {case: the PVCs opt out of Velero, counts: false, objects: [{is: velero}],
   changes: {/0/spec/volumeClaimTemplates/0/metadata/labels: {velero.io/exclude-from-backup: 'true'}}}
- {case: Velero cannot read a folder of the node, counts: false, objects: [{is: velero, spec: {template: {defaultVolumesToFsBackup: true}}}],
   changes: {/2/provisioner: rancher.io/local-path}}
- {case: a policy of Velero may skip the volume, counts: false, objects: [{is: velero, spec: {template: {resourcePolicy: {name: skip}}}}]}

# K8up
- {case: K8up takes the namespace, counts: true, objects: [{is: k8up, spec: {backup: {schedule: '@daily'}}}]}
- {case: K8up only prunes, counts: false, objects: [{is: k8up, spec: {prune: {schedule: '@daily'}}}]}
- {case: K8up takes another namespace, counts: false, objects: [{is: k8up, metadata: {namespace: bank}, spec: {backup: {schedule: '@daily'}}}]}
- {case: K8up selects something else, counts: false, objects: [{is: k8up, spec: {backup: {schedule: '@daily', labelSelectors: [{matchLabels: {app: web}}]}}}]}
- {case: K8up selects the labels that the PVCs inherit, counts: true, changes: {/0/spec/selector: {matchLabels: {app: db}}},
   objects: [{is: k8up, spec: {backup: {schedule: '@daily', labelSelectors: [{matchLabels: {app: db}}]}}}]}
- {case: the PVCs opt out of K8up, counts: false, objects: [{is: k8up, spec: {backup: {schedule: '@daily'}}}],
   changes: {/0/spec/volumeClaimTemplates/0/metadata/annotations: {k8up.io/backup: 'False'}}}
- {case: K8up skips a PVC for one pod, counts: false, objects: [{is: k8up, spec: {backup: {schedule: '@daily'}}}],
   changes: {/0/spec/volumeClaimTemplates/0/spec: {accessModes: [ReadWriteOncePod]}}}
- {case: K8up runs the command of the pod, counts: true, objects: [{is: k8up, spec: {backup: {schedule: '@daily'}}}],
   changes: {/0/spec/volumeClaimTemplates/0/spec: {accessModes: [ReadWriteOncePod]}, /0/spec/template/metadata/annotations: {k8up.io/backupcommand: x}}}
- case: K8up starts a pod that dumps
  counts: true
  objects:
  - {is: k8up, spec: {backup: {schedule: '@daily', labelSelectors: [{matchLabels: {app: web}}]}}}
  - {is: k8upPod, spec: {backupCommand: redis-cli -h orders --rdb -, pod: {spec: {containers: []}}}}
- {case: such a pod without a Schedule, counts: false, objects: [{is: k8upPod, spec: {backupCommand: redis-cli -h orders --rdb -, pod: {spec: {containers: []}}}}]}

# VolSync, VolumeSnapshots and kopiur
- {case: VolSync takes a PVC, counts: true, objects: [{is: volsync, spec: {sourcePVC: data-db-0}}]}
- {case: VolSync takes another PVC, counts: false, objects: [{is: volsync, spec: {sourcePVC: data-web-0}}]}
- {case: VolSync is paused, counts: false, objects: [{is: volsync, spec: {sourcePVC: data-db-0, paused: true}}]}
- {case: VolSync has never succeeded, counts: false, objects: [{is: volsync, spec: {sourcePVC: data-db-0}, status: {latestMoverStatus: {result: Failed}}}]}
- {case: a snapshot that is not ready, counts: false,
   objects: [{is: snapshot, spec: {source: {persistentVolumeClaimName: data-db-0}}, status: {readyToUse: false}}]}
- {case: kopiur takes a PVC, counts: true,
   objects: [{is: kopiur, spec: {sources: [{pvc: {name: data-db-0}}]}}, {is: kopiurSchedule, spec: {policyRef: {name: daily}}}]}
- {case: kopiur has no schedule, counts: false, objects: [{is: kopiur, spec: {sources: [{pvc: {name: data-db-0}}]}}]}

# Longhorn
- {case: Longhorn's default group, counts: true, objects: [{is: longhorn, spec: {task: backup, groups: [default]}}], changes: {/2/provisioner: driver.longhorn.io}}
- {case: a volume that is not Longhorn's, counts: false, objects: [{is: longhorn, spec: {task: backup, groups: [default]}}]}
- {case: Longhorn only makes snapshots, counts: false, objects: [{is: longhorn, spec: {task: snapshot, groups: [default]}}],
   changes: {/2/provisioner: driver.longhorn.io}}
- {case: the class names Longhorn's job, counts: true, objects: [{is: longhorn, spec: {task: backup}}],
   changes: {/2/provisioner: driver.longhorn.io, /2/parameters: {recurringJobSelector: '[{"name": "daily", "isGroup": false}]'}}}
- {case: the class names another group, counts: false, objects: [{is: longhorn, spec: {task: backup, groups: [default]}}],
   changes: {/2/provisioner: driver.longhorn.io, /2/parameters: {recurringJobSelector: '[{"name": "other", "isGroup": true}]'}}}
- {case: the PVC names Longhorn's job, counts: true, objects: [{is: longhorn, spec: {task: backup}}], changes: {/2/provisioner: driver.longhorn.io,
   /0/spec/volumeClaimTemplates/0/metadata/labels: {recurring-job.longhorn.io/daily: enabled, recurring-job.longhorn.io/source: enabled}}}
- {case: the PVC is not the source of the labels, counts: false, objects: [{is: longhorn, spec: {task: backup}}], changes: {/2/provisioner: driver.longhorn.io,
   /0/spec/volumeClaimTemplates/0/metadata/labels: {recurring-job.longhorn.io/daily: enabled}}}
- case: Longhorn's volume is in the group
  counts: true
  objects:
  - {is: longhorn, spec: {task: backup, groups: [databases]}}
  - {is: claim, metadata: {name: data-db-0}, spec: {volumeName: pvc-1}}
  - {is: volume, metadata: {name: pvc-1, namespace: longhorn-system, labels: {recurring-job-group.longhorn.io/databases: enabled}}}

# Kasten
- {case: Kasten takes the namespace, counts: true, objects: [{is: kasten, spec: {frequency: '@daily', actions: [{action: backup}],
   selector: {matchExpressions: [{key: k10.kasten.io/appNamespace, operator: In, values: [bank, 'sh*']}]}}}]}
- {case: Kasten takes another namespace, counts: false,
   objects: [{is: kasten, spec: {frequency: '@daily', actions: [{action: backup}], selector: {matchLabels: {k10.kasten.io/appNamespace: bank}}}}]}
- {case: Kasten runs only on demand, counts: false,
   objects: [{is: kasten, spec: {frequency: '@onDemand', actions: [{action: backup}], selector: {matchLabels: {k10.kasten.io/appNamespace: shop}}}}]}
- {case: Kasten only imports, counts: false,
   objects: [{is: kasten, spec: {frequency: '@daily', actions: [{action: import}], selector: {matchLabels: {k10.kasten.io/appNamespace: shop}}}}]}
- {case: Kasten leaves PVCs out, counts: false, objects: [{is: kasten, spec: {frequency: '@daily', selector: {matchLabels: {k10.kasten.io/appNamespace: shop}},
   actions: [{action: backup, backupParameters: {filters: {excludeResources: [{resource: persistentvolumeclaims}]}}}]}}]}
- {case: Kasten leaves Secrets out, counts: true, objects: [{is: kasten, spec: {frequency: '@daily', selector: {matchLabels: {k10.kasten.io/appNamespace: shop}},
   actions: [{action: backup, backupParameters: {filters: {excludeResources: [{resource: secrets}]}}}]}}]}

# Stash
- {case: Stash mounts the data, counts: true,
   objects: [{is: stash, spec: {schedule: '@daily', target: {ref: {kind: StatefulSet, name: db}, volumeMounts: [{name: data}]}}}]}
- {case: Stash mounts the logs, counts: false,
   objects: [{is: stash, spec: {schedule: '@daily', target: {ref: {kind: StatefulSet, name: db}, volumeMounts: [{name: logs}]}}}]}
- {case: Stash is not ready, counts: false, objects: [{is: stash, status: {phase: NotReady},
   spec: {schedule: '@daily', target: {ref: {kind: PersistentVolumeClaim, name: data-db-0}}}}]}
- {case: Stash dumps through the Service, counts: true, objects: [{is: stash, spec: {schedule: '@daily', target: {ref: {kind: AppBinding, name: daily}}}},
   {is: binding, spec: {clientConfig: {service: {name: orders}}}}]}
- {case: Stash dumps another database, counts: false, objects: [{is: stash, spec: {schedule: '@daily', target: {ref: {kind: AppBinding, name: daily}}}},
   {is: binding, spec: {clientConfig: {service: {name: other}}}}]}

# What looks like a backup, and stores nothing.
- {case: Velero and a share without snapshots, counts: false, objects: [{is: velero, spec: {template: {}}}],
   changes: {/2/provisioner: cluster.local/nfs-subdir-external-provisioner}}
- {case: a dump that goes into another server, counts: false, objects: [{is: job, run: "redis-dump -h orders | mysql -h staging"}]}
- {case: a dump that goes through a compressor, counts: true, objects: [{is: job, run: "redis-dump -h orders | gzip > /out"}]}
- {case: a container for backups that only sleeps, counts: false, objects: [],
   changes: {/0/spec/template/spec/containers: [{name: redis, image: redis, volumeMounts: &data [{name: data, mountPath: /data}]},
     {name: backup, image: tools, command: [/bin/sh, -c, sleep infinity]}]}}
- {case: a container for backups that sleeps between them, counts: true, objects: [],
   changes: {/0/spec/template/spec/containers: [{name: redis, image: redis, volumeMounts: *data},
     {name: backup, image: tools, command: [sh, -c, "while true; do /upload.sh; sleep 3600; done"]}]}}
