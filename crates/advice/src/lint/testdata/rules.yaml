# What is changed in a StatefulSet with its Service and its policy, in which lint finds nothing, and what it finds then: rule, object and path.
# `pod` is spec.template.spec, and `container` the only one in it.
- {case: all in order}
- {case: nobody guards it, set: {metadata.labels: {}}, finds: [policy-selects-nothing Policy(0), not-guarded Set(0)]}
- {case: its policy is forgotten, policies: [], finds: [not-guarded Set(0)]}
- {case: its policy may be the one with an error, policies: [], unusable: true}
- {case: an old apiVersion, set: {apiVersion: apps/v1beta1}, finds: [invalid-stateful-set Set(0) apiVersion]}
- {case: no name, set: {metadata.name: null}, finds: [invalid-stateful-set Set(0) metadata]}
- {case: replicas as a text, set: {spec.replicas: '3'}, finds: [invalid-stateful-set Set(0) spec.replicas]}
- {case: less than no replicas, set: {spec.replicas: -1}, finds: [invalid-stateful-set Set(0) spec.replicas]}
- {case: replicas by default, set: {spec.replicas: null}}
- {case: a template that the webhook cannot read, set: {pod.containers: db}, finds: [invalid-stateful-set Set(0)]}
- {case: a label that YAML reads as a boolean, set: {metadata.labels.team: true}, finds: [invalid-stateful-set Set(0) metadata.labels.team]}
- {case: taken out, set: {metadata.annotations: {stateful-guardian.io/inject: 'false'}}, finds: [policy-selects-nothing Policy(0)]}
- {case: 'taken out, in other words', set: {metadata.annotations: {stateful-guardian.io/inject: 'No'}}, finds: [policy-selects-nothing Policy(0)]}
- {case: taken out by a value that nobody knows, set: {metadata.annotations: {stateful-guardian.io/inject: flase}},
   finds: [opt-out-in-vain Set(0) metadata]}
- {case: taken out by a label, set: {metadata.labels: {app: db, stateful-guardian.io/inject: 'false'}}, finds: [opt-out-in-vain Set(0) metadata]}
- {case: taken out by an annotation of its pods, set: {spec.template.metadata.annotations: {stateful-guardian.io/inject: 'false'}},
   finds: [opt-out-in-vain Set(0) metadata]}
- {case: taken in, set: {metadata.annotations: {stateful-guardian.io/inject: 'True'}}}
- {case: a policy alone, sets: 0}
- {case: one policy for two databases, policy: {selector: {}, hooks: {init: {command: [valkey-check-rdb, dump.rdb]}}},
   set: {container.image: 'bitnami/valkey:8.0'}, second: {metadata.name: eb, container.image: 'quay.io:443/a/kafka@sha256:0'},
   finds: [policy-without-selector Policy(0)]}
- {case: one policy for two databases that have the same label, policy: {hooks: {init: {command: [check]}}},
   set: {container.image: valkey}, second: {metadata.name: eb, container.image: kafka}}
- {case: one policy for two clusters of the same database, policy: {selector: {}, hooks: {init: {command: [check]}}},
   set: {container.image: 'valkey:8'}, second: {metadata.name: eb, container.image: 'quay.io:443/a/valkey:9'}}
- {case: one policy for two databases that only protects them, policy: {selector: {}, protect: {quorum: majority}},
   set: {container.image: valkey}, second: {metadata.name: eb, container.image: kafka}}
- {case: one policy for two databases that waits before each stop, policy: {selector: {}, hooks: {preStop: {command: [sleep, '5']}}},
   set: {container.image: valkey}, second: {metadata.name: eb, container.image: kafka}}
- {case: one policy for two databases that name it, policy: {selector: {}, hooks: {init: {command: [check]}}},
   set: {container.image: valkey}, second: {metadata.name: eb, metadata.annotations: {stateful-guardian.io/policy: db}, container.image: kafka}}
- {case: two policies, policies: [db, eb], finds: [several-policies Set(0) metadata.labels]}
- {case: 'two policies, one is named', policies: [db, eb], set: {metadata.annotations: {stateful-guardian.io/policy: db}},
   finds: [policy-selects-nothing Policy(1)]}
- {case: no such container, policy: {container: web}, finds: [missing-container Set(0) spec.template.spec.containers]}
- {case: "a hook's container", policy: {hooks: {leave: {command: [x], container: web}}},
   finds: [missing-container Set(0) spec.template.spec.containers]}
- {case: no containers, set: {pod.containers: null}, finds: [invalid-stateful-set Set(0) spec.template.spec.containers]}
- {case: pods of Windows nodes, set: {pod.nodeSelector: {kubernetes.io/os: windows}}, finds: [stays-unguarded Set(0) spec.template.spec]}
- {case: a variable that does not exist, policy: {hooks: {rejoin: {command: [sh, '-c', 'follow "$GUARDIAN_PRIMRY"']}}},
   finds: [missing-variable Policy(0)]}
- {case: a variable that init does not get, policy: {hooks: {init: {command: [sh, '-c', 'replace "$GUARDIAN_NEW_IP"']}}},
   finds: [missing-variable Policy(0)]}
- {case: 'the same variable, for rejoin', policy: {hooks: {rejoin: {command: [sh, '-c', 'replace "$GUARDIAN_NEW_IP"']}}}}
- {case: a variable that may be empty, policy: {hooks: {init: {command: [sh, '-c', 'replace "${GUARDIAN_NEW_IP:-}"']}}}}
- {case: a command that several hooks share, policy: {hooks: {preStop: {command: [sh, '-c', '[ $GUARDIAN_HOOK = preStop ] || say $GUARDIAN_ROLE']}}}}
- {case: a variable of the container, policy: {hooks: {preStop: {command: [sh, '-c', 'say $GUARDIAN_ANGEL']}}},
   set: {container.env: [{name: GUARDIAN_ANGEL, value: a}]}}
- {case: init reads what an init container has yet to write, policy: {hooks: {init: {command: [check, /etc/db/db.conf]}}},
   set: {pod.volumes: [{name: conf, emptyDir: {}}], container.volumeMounts: [{name: conf, mountPath: /etc/db}], pod.initContainers: [{name: a, volumeMounts: [{name: conf, mountPath: /conf}]}]},
   finds: [init-too-early Set(0) spec.template.spec.initContainers.0]}
- {case: init reads it afterwards, policy: {inject: {initOrder: last}, hooks: {init: {command: [check, /etc/db/db.conf]}}},
   set: {pod.volumes: [{name: conf, emptyDir: {}}], container.volumeMounts: [{name: conf, mountPath: /etc/db}], pod.initContainers: [{name: a, volumeMounts: [{name: conf, mountPath: /conf}]}]}}
- {case: init writes there itself, policy: {hooks: {init: {command: [sh, '-c', 'echo a > /etc/db/db.conf']}}},
   set: {pod.volumes: [{name: conf, emptyDir: {}}], container.volumeMounts: [{name: conf, mountPath: /etc/db}], pod.initContainers: [{name: a, volumeMounts: [{name: conf, mountPath: /conf}]}]}}
- {case: init reads from a directory with a similar name, policy: {hooks: {init: {command: [check, /etc/db-main/db.conf]}}},
   set: {pod.volumes: [{name: conf, emptyDir: {}}], container.volumeMounts: [{name: conf, mountPath: /etc/db}], pod.initContainers: [{name: a, volumeMounts: [{name: conf, mountPath: /conf}]}]}}
- {case: init has files of its own in a shared directory, policy: {hooks: {init: {command: [check, /tmp/a]}}},
   set: {pod.volumes: [{name: conf, emptyDir: {}}], container.volumeMounts: [{name: conf, mountPath: /tmp}], pod.initContainers: [{name: a, volumeMounts: [{name: conf, mountPath: /conf}]}]}}
- {case: init reads what an init container only reads, policy: {hooks: {init: {command: [check, /etc/db/db.conf]}}},
   set: {pod.volumes: [{name: conf, emptyDir: {}}], container.volumeMounts: [{name: conf, mountPath: /etc/db}], pod.initContainers: [{name: a, volumeMounts: [{name: conf, mountPath: /conf, readOnly: true}]}]}}
- {case: a volume of our name, set: {pod.volumes: [{name: guardian, hostPath: {}}]}, finds: [reserved-name Set(0) spec.template.spec.volumes]}
- {case: our own volume, set: {pod.volumes: [{name: guardian, emptyDir: {}}]}}
- {case: our mount path, set: {container.volumeMounts: [{name: mine, mountPath: /guardian/}]},
   finds: [reserved-name Set(0) spec.template.spec.containers.0.volumeMounts]}
- {case: our own mount, set: {container.volumeMounts: [{name: guardian, mountPath: /guardian}]}}
- {case: readiness asks a later pod, set: {container.readinessProbe: {exec: {command: [sh, '-c', ping db-2.db]}}},
   finds: [ordered-ready-probe Set(0) spec.template.spec.containers.0.readinessProbe]}
- {case: startup asks a later pod, set: {container.startupProbe: {tcpSocket: {host: db-1.db}}},
   finds: [ordered-ready-probe Set(0) spec.template.spec.containers.0.startupProbe]}
- {case: readiness asks the first pod, set: {container.readinessProbe: {exec: {command: [sh, '-c', ping db-0.db]}}}}
- {case: readiness asks another set, set: {container.readinessProbe: {exec: {command: [sh, '-c', ping otherdb-1 db-1-clients db-1x]}}}}
- {case: readiness needs a majority, set: {container.readinessProbe: {httpGet: {port: 2379, path: /health}}},
   finds: [ordered-ready-majority Set(0) spec.template.spec.containers.0.readinessProbe]}
- {case: readiness of the pod itself, set: {container.readinessProbe: {httpGet: {port: 80, path: /health}}}}
- {case: 'a majority, in parallel',
   set: {spec.podManagementPolicy: Parallel, container.readinessProbe: {exec: {command: [sh, '-c', etcdctl --cacert=ca.crt endpoint health]}}}}
- {case: in parallel, set: {spec.podManagementPolicy: Parallel, container.readinessProbe: {exec: {command: [sh, '-c', ping db-2.db]}}}}
- {case: bootstrap behind readyAfter, policy: {readyAfter: join, hooks: {bootstrap: {command: [b]}, join: {command: [j]}}},
   finds: [ordered-ready-bootstrap Set(0) spec]}
- {case: readiness needs what bootstrap creates, policy: {hooks: {bootstrap: {command: [mongosh, '--eval', rs.initiate()]}}},
   set: {spec.podManagementPolicy: Parallel, container.readinessProbe: {exec: {command: [mongosh, '--eval', 'if (!db.hello().isWritablePrimary && !db.hello().secondary) quit(1)']}}},
   finds: [probe-needs-bootstrap Set(0) spec.template.spec.containers.0.readinessProbe]}
- {case: the same if bootstrap does not wait for readiness, policy: {hooks: {bootstrap: {command: [mongosh, '--eval', rs.initiate()], when: running}}},
   set: {spec.podManagementPolicy: Parallel, container.readinessProbe: {exec: {command: [mongosh, '--eval', 'if (!db.hello().isWritablePrimary && !db.hello().secondary) quit(1)']}}}}
- {case: the same if it does not wait but the pods do, policy: {hooks: {bootstrap: {command: [mongosh, '--eval', rs.initiate()], when: running}}},
   set: {container.readinessProbe: {exec: {command: [mongosh, '--eval', 'if (!db.hello().isWritablePrimary && !db.hello().secondary) quit(1)']}}},
   finds: [probe-needs-bootstrap Set(0) spec.template.spec.containers.0.readinessProbe]}
- {case: readiness prints whether there is a cluster, policy: {hooks: {bootstrap: {command: [mongosh, '--eval', rs.initiate()]}}},
   set: {container.readinessProbe: {exec: {command: [mongosh, '--eval', db.hello().isWritablePrimary]}}}}
- {case: readiness accepts that there is no cluster yet, policy: {hooks: {bootstrap: {command: [vault, operator, init]}}},
   set: {container.readinessProbe: {exec: {command: [sh, '-c', 'vault status; [ $? != 1 ]']}}}}
- {case: readiness needs a cluster that somebody else creates, policy: {hooks: {bootstrap: {command: [mongosh, '--eval', db.createUser()]}}},
   set: {container.readinessProbe: {exec: {command: [mongosh, '--eval', 'if (!db.hello().isWritablePrimary && !db.hello().secondary) quit(1)']}}}}
- {case: pods that wait for the guardian while the cluster is up, policy: {hooks: {position: {command: [p]}}}, set: {spec.podManagementPolicy: Parallel},
   finds: [doubtful-policy Policy(0)]}
- {case: readiness that waits for nothing in a new pod, policy: {readyAfter: join, hooks: {rejoin: {command: [r]}}}, finds: [doubtful-policy Policy(0)]}
- {case: commands for updates that Kubernetes makes alone, policy: {hooks: {beforeUpdate: {command: [b]}, afterUpdate: {command: [a]}}},
   finds: [doubtful-policy Policy(0), doubtful-policy Policy(0)]}
- {case: commands for guarded updates, policy: {update: {strategy: guarded}, hooks: {beforeUpdate: {command: [b]}, afterUpdate: {command: [a]}}}}
- {case: a sidecar that cannot see everything, policy: {collect: agent, metrics: [{name: a, type: gauge, command: [a], container: db}]}}
- {case: positions of pods that do not exist yet, policy: {hooks: {position: {command: [p], alive: {command: [a]}}}}, finds: [ordered-ready-position Set(0) spec]}
- {case: 'bootstrap behind readyAfter, in parallel', policy: {readyAfter: join, hooks: {bootstrap: {command: [b]}, join: {command: [j]}}},
   set: {spec.podManagementPolicy: Parallel}}
- {case: 'a single pod, which waits for no other', policy: {readyAfter: join, hooks: {bootstrap: {command: [b]}, join: {command: [j]}}},
   service: {spec: {clusterIP: None}}, set: {spec.replicas: 1, container.readinessProbe: {exec: {command: [sh, '-c', ping db-1.db]}}}}
- {case: "a startup probe of the user's own", policy: {readyAfter: join, hooks: {join: {command: [j]}}},
   set: {container.startupProbe: {tcpSocket: {port: 1}}}, finds: [own-startup-probe-stays Set(0) spec.template.spec.containers.0.startupProbe]}
- {case: liveness after the startup probe of readyAfter, policy: {readyAfter: join, hooks: {join: {command: [j]}}},
   set: {container.livenessProbe: {periodSeconds: 9}}}
- {case: join when ready, policy: {hooks: {join: {command: [j], when: ready}}}}
- {case: unready pods are hidden, service: {spec: {clusterIP: None}}, finds: [headless-service-hides-unready Service(0) spec]}
- {case: unready pods are hidden from no hook, policy: {hooks: {preStop: {command: [stop]}}}, service: {spec: {clusterIP: None}}}
- {case: unready pods are hidden from a hook that looks for nobody, policy: {hooks: {init: {command: [echo]}}}, service: {spec: {clusterIP: None}}}
- {case: unready pods are hidden from a hook that calls them by name,
   policy: {hooks: {init: {command: [sh, '-c', ping $GUARDIAN_SET-0.$GUARDIAN_SERVICE]}}}, service: {spec: {clusterIP: None}},
   finds: [headless-service-hides-unready Service(0) spec]}
- {case: 'not headless, with a hook', service: {spec: {}}, finds: [service-not-headless Service(0) spec]}
- {case: 'not headless, and nobody minds', policy: {hooks: {preStop: {command: [stop]}}}, service: {spec: {}}}
- {case: 'not headless, and the pods call each other', policy: {}, service: {spec: {}}, set: {container.args: ['--join=$(POD_NAME).db:7000']},
   finds: [service-not-headless Service(0) spec]}
- {case: another Service, service: {metadata.name: clients}, finds: [service-not-given Set(0) spec.serviceName]}
- {case: traffic of a headless Service, policy: {traffic: {services: [db]}}, finds: [traffic-not-selected Service(0) spec]}
- {case: traffic of a Service for clients, policy: {traffic: {services: [clients]}}, set: {spec.serviceName: ''},
   service: {metadata.name: clients, spec: {selector: {app: db, stateful-guardian.io/role: primary}}}}
- {case: traffic of a Service for other pods, policy: {traffic: {services: [clients]}}, set: {spec.serviceName: ''},
   service: {metadata.name: clients, spec: {selector: {app: eb}}}, finds: [traffic-not-selected Service(0) spec]}
- {case: traffic of a Service with another name, policy: {traffic: {services: [clinets]}}, set: {spec.serviceName: ''},
   service: {metadata.name: clients, spec: {selector: {app: db}}}, finds: [traffic-not-selected Policy(0)]}
- {case: traffic of a Service that is not given, policy: {traffic: {services: [clients]}}, finds: [service-not-given Policy(0)]}
- {case: servers that do not replicate behind one Service, policy: {from: redis-basic}, set: {spec.serviceName: '', container.image: 'redis:7'},
   service: &clients {metadata.name: clients, spec: {selector: {app: db}}}, finds: [separate-databases Service(0) spec.selector]}
- {case: shards behind a headless Service, policy: {from: redis-basic}, set: {container.image: 'redis:7'}}
- {case: writers that reach a replica, policy: {from: redis-basic}, service: *clients, finds: [service-leads-to-replica Service(0) spec.selector],
   set: &replicating {spec.serviceName: '', container.image: 'redis:7', container.args: [--replicaof, db-0.db, '6379']}}
- {case: readers that reach every pod, policy: {from: redis-basic}, set: *replicating, service: {metadata.name: db-read, spec: {selector: {app: db}}}}
- {case: no resources, set: {container.resources: {requests: {cpu: '1'}}}, finds: [no-resources Set(0) spec.template.spec.containers.0]}
- {case: 'no resources where the hooks run, behind a sidecar', policy: {container: db},
   set: {pod.containers: [{name: proxy, resources: {limits: {memory: '1Gi'}}}, {name: db}]},
   finds: [no-resources Set(0) spec.template.spec.containers.1]}
- {case: nothing to resize,
   policy: {rules: [{name: a, when: {usage: memory, above: '85%'}, do: [resize], resize: {memory: {max: '1Gi'}, cpu: {max: 2}}}]},
   finds: [resize-of-no-use Set(0) spec.template.spec.containers.0, resize-of-no-use Set(0) spec.template.spec.containers.0]}
- {case: 'a resize that restarts, and one at its max',
   policy: {rules: [{name: a, when: {usage: memory, above: '85%'}, do: [resize], resize: {memory: {max: '1Gi'}, cpu: {max: 2}}}]},
   set: {container.resources: {limits: {memory: '512Mi', cpu: 2}}, container.resizePolicy: [{resourceName: memory, restartPolicy: RestartContainer}]},
   finds: [resize-of-no-use Set(0) spec.template.spec.containers.0, resize-of-no-use Set(0) spec.template.spec.containers.0]}
- {case: a resize with room,
   policy: {rules: [{name: a, when: {usage: memory, above: '85%'}, do: [resize], resize: {memory: {max: '1Gi'}, cpu: {max: 2}}}]},
   set: {container.resources: {limits: {memory: '512Mi', cpu: '500m'}}}}
- {case: resources of the pod as a whole, set: {container.resources: {}, pod.resources: {requests: {memory: '1Gi'}}}}
- {case: a limit is a request too, set: {container.resources: {limits: {memory: '1Gi'}}}}
- {case: data on an emptyDir, set: {spec.volumeClaimTemplates: [], pod.volumes: [{name: data, emptyDir: {}}]},
   finds: [data-on-empty-dir Set(0) spec.template.spec.containers.0.volumeMounts.0]}
- {case: data on an emptyDir that only a variable names,
   set: {spec.volumeClaimTemplates: [], pod.volumes: [{name: data, emptyDir: {}}], container.volumeMounts.0.mountPath: /srv/db, container.env: [{name: DB_DATA_DIR, value: /srv/db/main}]},
   finds: [data-on-empty-dir Set(0) spec.template.spec.containers.0.volumeMounts.0]}
- {case: data on a volume that is made for each pod, set: {spec.volumeClaimTemplates: [], pod.volumes: [{name: data, ephemeral: {}}]},
   finds: [data-on-empty-dir Set(0) spec.template.spec.containers.0.volumeMounts.0]}
- {case: claims that go with their pods, set: {spec.persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}},
   finds: [claims-deleted Set(0) spec.persistentVolumeClaimRetentionPolicy]}
- {case: whoever comes back follows the first pod,
   policy: {hooks: {rejoin: {command: [sh, '-c', 'redis-cli replicaof "$GUARDIAN_SET-0.$GUARDIAN_SERVICE" 6379']}}},
   finds: [first-pod-leads Policy(0)]}
- {case: whoever comes back follows the first pod by its name, policy: {hooks: {join: {command: [follow, db-0.db]}}}, finds: [first-pod-leads Policy(0)]}
- {case: or any pod by its name, policy: {hooks: {join: {command: [follow, 'db-0.db,db-1.db']}}}}
- {case: whoever copies everything copies the first pod, policy: {role: {command: [role]}, hooks: {rejoin: {command: [follow], onFailure: reinit}, reinit: {command: [copy, db-0.db]}}},
   finds: [first-pod-leads Policy(0)]}
- {case: or the first pod of another database, policy: {hooks: {join: {command: [register, other-db-0.db]}}}}
- {case: or the first pod if nobody knows the primary,
   policy: {hooks: {rejoin: {command: [sh, '-c', 'follow "${GUARDIAN_PRIMARY:-$GUARDIAN_SET-0}"']}}}}
- {case: whoever finds no data makes a database, policy: {hooks: {init: {command: [sh, '-c', '[ -s "$PGDATA/PG_VERSION" ] || initdb']}}},
   finds: [blind-init Set(0)]}
- {case: and takes no data for a new cluster,
   policy: {hooks: {init: {command: [sh, '-c', '[ "$GUARDIAN_DATA/$GUARDIAN_ORDINAL" != new/0 ] || initdb']}}}, finds: [blind-init Set(0)]}
- {case: whoever finds no data copies it, policy: {hooks: {init: {command: [sh, '-c', '[ "$GUARDIAN_DATA" != new ] || pg_basebackup -h db']}}}}
- {case: unless there is a cluster, policy: {hooks: {init: {command: [sh, '-c', '[ "$GUARDIAN_CLUSTER" != new ] || initdb']}}}}
- {case: whoever finds no data takes part in the votes of Kafka,
   policy: {hooks: {init: {command: [sh, '-c', '[ -f /data/meta.properties ] || /opt/kafka/bin/kafka-storage.sh format -t "$CLUSTER_ID" -c a']}}},
   finds: [blind-init Set(0)]}
- {case: unless it has no vote, policy: {hooks: {init: {command: [kafka-storage, format, '-c', a, '--no-initial-controllers']}}}}
- {case: unless the first pod has one at once,
   policy: {hooks: {init: {command: [sh, '-c', 'how=--no-initial-controllers; [ $GUARDIAN_ORDINAL != 0 ] || how=--standalone; kafka-storage.sh format -c a $how']}}},
   finds: [blind-init Set(0)]}
- {case: or is only a broker, policy: {hooks: {init: {command: [kafka-storage, format, '-c', a]}}},
   set: {container.env: [{name: KAFKA_PROCESS_ROLES, value: broker}]}}
- {case: whoever puts scripts where the official images look for them, policy: {hooks: {init: {command: [cp, /config/a.sql, /docker-entrypoint-initdb.d/]}}}}
- {case: whoever only looks at the storage, policy: {hooks: {init: {command: [kafka-storage.sh, info, '-c', a]}}}}
- {case: or nobody else who could be overwritten, policy: {hooks: {init: {command: [initdb]}}}, set: {spec.replicas: 1}}
- {case: etcd adds a member that has started without being one, policy: {hooks: {join: {command: [sh, '-c', 'etcdctl member add "$GUARDIAN_POD"']}}},
   finds: [join-too-late Policy(0)]}
- {case: whoever cannot rejoin is wiped, policy: {hooks: {rejoin: {command: [a], onFailure: reinit}, reinit: {command: [a]}}},
  finds: [reinit-without-role Policy(0)]}
- {case: unless he was the primary,
   policy: {role: {command: [a]}, hooks: {rejoin: {command: [a], onFailure: reinit}, reinit: {command: [a]}}}}
- {case: claims that stay, set: {spec.persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain}}}
- {case: data on a claim next to an emptyDir,
   set: {spec.volumeClaimTemplates: [], pod.volumes: [{name: data, persistentVolumeClaim: {}}, {name: tmp, emptyDir: {}}]}}
- {case: a cache on an emptyDir,
   set: {spec.volumeClaimTemplates: [], pod.volumes: [{name: cache, emptyDir: {}}], container.volumeMounts: [{name: cache, mountPath: /tmp}]}}
- {case: grace of the user too short, set: {pod.terminationGracePeriodSeconds: 39},
   finds: [grace-under-pre-stop Set(0) spec.template.spec.terminationGracePeriodSeconds]}
- {case: 'grace that the guardian has raised, for a shorter hook than now',
   set: {metadata.uid: a, pod.terminationGracePeriodSeconds: 35,
     spec.template.metadata.annotations: {stateful-guardian.io/injected: '{"policy":"db","revision":"a","scalars":{"spec/terminationGracePeriodSeconds":{"was":30,"wrote":35}}}'}}}
- {case: grace that is just enough, set: {pod.terminationGracePeriodSeconds: 40}}
- {case: 'the default grace, written out', set: {pod.terminationGracePeriodSeconds: 30},
   finds: [default-grace-stays Set(0) spec.template.spec.terminationGracePeriodSeconds]}
- {case: 'the default grace, filled in by the API server', set: {metadata.uid: a, pod.terminationGracePeriodSeconds: 30}}
- {case: "grace with the user's own command, whose time nobody knows",
   set: {pod.terminationGracePeriodSeconds: 40, container.lifecycle: {preStop: {exec: {command: [a]}}}}}
- {case: "grace with the user's own sleep", set: {pod.terminationGracePeriodSeconds: 44, container.lifecycle: {preStop: {sleep: {seconds: 5}}}},
   finds: [grace-under-pre-stop Set(0) spec.template.spec.terminationGracePeriodSeconds]}
- {case: "grace without the user's own sleep, which is replaced",
   policy: {inject: {ownPreStop: replace}, hooks: {preStop: {command: [stop], timeout: '30s'}}},
   set: {pod.terminationGracePeriodSeconds: 40, container.lifecycle: {preStop: {sleep: {seconds: 5}}}}}
- {case: a preStop that cannot be chained, set: {container.lifecycle: {preStop: {httpGet: {port: 1}}}},
   finds: [own-pre-stop-stays Set(0) spec.template.spec.containers.0.lifecycle.preStop]}
- {case: a preStop behind a hook that ends the server, policy: {hooks: {preStop: {command: [redis-cli, '-p', 6380, shutdown, save]}}},
   set: {container.lifecycle: {preStop: {exec: {command: [a]}}}},
   finds: [pre-stop-ends-server Set(0) spec.template.spec.containers.0.lifecycle.preStop]}
- {case: a preStop before a hook that ends the server,
   policy: {inject: {ownPreStop: first}, hooks: {preStop: {command: [redis-cli, shutdown, save]}}},
   set: {container.lifecycle: {preStop: {exec: {command: [a]}}}}}
- {case: 'a hook that ends the server, alone', policy: {hooks: {preStop: {command: [redis-cli, shutdown, save]}}}}
- {case: a hook that leaves the cluster at every stop, policy: {hooks: {preStop: {command: [nodetool, '-h', localhost, decommission]}}},
   finds: [pre-stop-leaves-cluster Set(0)]}
- {case: a hook that leaves it only for good,
   policy: {hooks: {preStop: {command: [sh, '-c', '[ "$GUARDIAN_REASON" != ScaleIn ] || nodetool decommission']}}}}
- {case: a hook that only saves, policy: {hooks: {preStop: {command: [sh, '-c', 'nodetool drain # without decommission']}}}}
- {case: 'a hook that leaves the cluster, with data that goes with the pod', policy: {hooks: {preStop: {command: [nodetool, decommission]}}},
   set: {spec.volumeClaimTemplates: []}}
- {case: a preStop that leaves the cluster at every stop,
   set: {container.lifecycle: {preStop: {exec: {command: [sh, '-c', "set -e\netcdctl member remove $(cat /data/id)\n"]}}}},
   finds: [pre-stop-leaves-cluster Set(0) spec.template.spec.containers.0.lifecycle.preStop]}
- {case: a hook that leaves MongoDB's replica set,
   policy: {hooks: {preStop: {command: [mongosh, 'mongodb://m-0.m/admin?replicaSet=rs0', --eval, 'rs.remove(\"m-1\")']}}}, finds: [pre-stop-leaves-cluster Set(0)]}
- {case: a preStop that compares its ordinal with the replicas,
   set: {container.lifecycle: {preStop: {exec: {command: [sh, '-c', '[ "$ORDINAL" -lt "$REPLICAS" ] || etcdctl member remove "$ID"']}}}}}
- {case: a preStop that leaves the cluster and is replaced, policy: {inject: {ownPreStop: replace}, hooks: {preStop: {command: [nodetool, drain]}}},
   set: {container.lifecycle: {preStop: {exec: {command: [nodetool, decommission]}}}}}
- {case: a preStop that is chained, set: {container.lifecycle: {preStop: {exec: {command: [a]}}}}}
- {case: liveness under rejoin, set: {container.livenessProbe: {periodSeconds: 9}},
   finds: [liveness-under-hook Set(0) spec.template.spec.containers.0.livenessProbe]}
- {case: liveness after startup, set: {container.livenessProbe: {periodSeconds: 9}, container.startupProbe: {periodSeconds: 1}}}
- {case: 'liveness after a startup probe that the guardian replaces', policy: {readyAfter: join, protect: {override: true}, hooks: {join: {command: [a], timeout: 10m}}},
   set: {container.livenessProbe: {}, container.startupProbe: {periodSeconds: 10, failureThreshold: 60}},
   finds: [doubtful-policy Policy(0), liveness-under-hook Set(0) spec.template.spec.containers.0.livenessProbe]}
- {case: liveness with its defaults, set: {container.livenessProbe: {}}}
- {case: "a class of the cluster's own", policy: {protect: {priorityClassName: system-node-critical}}, finds: [reserved-priority-class Set(0)]}
- {case: a class that is given, policy: {protect: {priorityClassName: critical}}}
- {case: a class that is not, policy: {protect: {priorityClassName: critcal}}, finds: [priority-class-not-given Set(0)]}
- {case: "a class of the set's own, which stays", policy: {protect: {priorityClassName: missing}}, set: {pod.priorityClassName: critical}}
- {case: "a class of the set's own that is not given", set: {pod.priorityClassName: missing},
   finds: [priority-class-not-given Set(0) spec.template.spec.priorityClassName]}
- {case: "a class that replaces the set's own", policy: {protect: {priorityClassName: missing, override: true}},
   set: {pod.priorityClassName: critical}, finds: [priority-class-not-given Set(0)]}
- {case: "the cluster's own classes are always there", set: {pod.priorityClassName: system-node-critical}}
- {case: no pod may go, budgets: [{maxUnavailable: 0}], finds: [budget-allows-nothing Budget(0) spec.maxUnavailable]}
- {case: no pod in a hundred may go, budgets: [{maxUnavailable: '0%'}], finds: [budget-allows-nothing Budget(0) spec.maxUnavailable]}
- {case: one pod in a hundred may go, budgets: [{maxUnavailable: '1%'}]}
- {case: 'a quarter may go, but there is nobody', set: {spec.replicas: 0}, budgets: [{maxUnavailable: '25%'}]}
- {case: as many must stay as each of two StatefulSets has, second: {metadata.name: eb}, budgets: [{minAvailable: 3}]}
- {case: as many must stay as both have, second: {metadata.name: eb}, budgets: [{minAvailable: 6}],
   finds: [budget-allows-nothing Budget(0) spec.minAvailable, budget-allows-nothing Budget(0) spec.minAvailable]}
- {case: all must stay, budgets: [{minAvailable: '67%'}], finds: [budget-allows-nothing Budget(0) spec.minAvailable]}
- {case: all but one must stay, budgets: [{minAvailable: 2}]}
- {case: 'a budget, and another one wanted', policy: {protect: {quorum: majority, disruptionBudget: true}}, budgets: [{maxUnavailable: 1}],
   finds: [own-budget-stays Set(0) spec.template.metadata.labels]}
- {case: 'a budget, which the guardian keeps', policy: {protect: {quorum: majority, disruptionBudget: true}},
   budgets: [{maxUnavailable: 1, labels: {stateful-guardian.io/budget: 'true'}}]}
- {case: two budgets, budgets: [{maxUnavailable: 1}, {maxUnavailable: 1}], finds: [two-budgets Set(0) spec.template.metadata.labels]}
- {case: a budget of others, set: {spec.template.metadata.labels: {app: eb}}, budgets: [{maxUnavailable: 0}]}
- {case: a quorum of more than all, policy: {protect: {quorum: 4}}, finds: [quorum-impossible Set(0) spec.replicas]}
- {case: a quorum of all, policy: {protect: {quorum: '100%'}}, finds: [quorum-without-room Set(0) spec.replicas]}
- {case: a quorum, policy: {protect: {quorum: majority}}}
- {case: a quorum and a budget of no pods, policy: {protect: {quorum: majority}}, set: {spec.replicas: 0}, budgets: [{minAvailable: 1}]}
- {case: members may leave until there is no quorum, policy: {protect: {quorum: 2}, hooks: {leave: {command: [x]}}},
   finds: [leave-below-quorum Set(0) spec.replicas]}
- {case: they may not, policy: {protect: {quorum: 2, minReplicas: 2}, hooks: {leave: {command: [x]}}}}
- {case: too few, policy: {protect: {minReplicas: 4}}, finds: [below-min-replicas Set(0) spec.replicas]}
- {case: just enough, policy: {protect: {minReplicas: 3}}}
- {case: a partition, policy: {update: {strategy: guarded}}, set: {spec.updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 2}}},
   finds: [update-strategy-shadowed Set(0) spec.updateStrategy]}
- {case: updates by hand, policy: {update: {strategy: guarded}}, set: {spec.updateStrategy: {type: OnDelete}}}
- {case: the default written out, policy: {update: {strategy: guarded}},
   set: {spec.updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}}}
- {case: a failover of PostgreSQL, policy: &failover {role: {command: [role]}, protect: {spread: [zone]},
     hooks: {rejoin: {command: [follow]}, fence: {command: [let-go], target: all}, failover: {command: [take-over]}}},
   set: {spec.podManagementPolicy: Parallel, container.image: postgres, container.args: [-c, 'synchronous_standby_names=ANY 1 ("db-0","db-1","db-2")']}}
- {case: a failover with OrderedReady, policy: *failover}
- {case: no loss without synchronous replication, policy: *failover, set: {spec.podManagementPolicy: Parallel, container.image: 'postgres:17'},
   finds: [failover-impossible Set(0) spec]}
- {case: any client counts as a replica, policy: *failover,
   set: {spec.podManagementPolicy: Parallel, container.image: postgres, container.args: [-c, 'synchronous_standby_names=*']}, finds: [failover-weak Set(0) spec]}
- {case: standby names that match no pod, policy: *failover,
   set: {spec.podManagementPolicy: Parallel, container.image: postgres, container.args: [-c, 'synchronous_standby_names=ANY 1 (a, b, c)']}, finds: [failover-weak Set(0) spec]}
- {case: commits that wait for no standby, policy: *failover, finds: [failover-weak Set(0) spec],
   set: {spec.podManagementPolicy: Parallel, container.image: postgres, container.args: [--synchronous-commit=off, '--synchronous_standby_names=ANY 1 ("db-0","db-1","db-2")']}}
- {case: no loss with Redis, policy: *failover, set: {spec.podManagementPolicy: Parallel, container.image: redis},
   finds: [failover-impossible Set(0) spec, failover-weak Set(0) spec, failover-weak Set(0) spec]}
- {case: a failover with one replica, policy: *failover, set: {spec.podManagementPolicy: Parallel, spec.replicas: 2}, finds: [failover-weak Set(0) spec]}
- {case: a failover beside Patroni, policy: *failover, set: {container.image: 'zalando/spilo-16:3.2'}, finds: [second-failover Set(0)]}
- {case: a failover of Galera, policy: *failover, set: {container.image: mariadb, container.args: [--wsrep-on]}, finds: [second-failover Set(0)]}
- {case: a number that runs the present text, policy: {from: redis@1}}
- {case: a number that keeps its text and for which a need is only a warning, policy: {from: mongodb@1}, set: {spec.podManagementPolicy: Parallel},
   finds: [engine-unsafe Policy(0), engine-needs Set(0) spec]}
- {case: a guarded update with the strategy Recreate, policy: {update: {strategy: guarded}}, set: {spec.updateStrategy: {type: Recreate}},
   finds: [update-by-recreate Set(0) spec.updateStrategy]}
- {case: all at once with the strategy Recreate, policy: {update: {strategy: recreate}}, set: {spec.updateStrategy: {type: Recreate}}}
- {case: a server that is older than the policy supports, policy: {from: redis, cache: true}, set: {container.image: 'redis:6.2.7'},
   finds: [server-too-old Set(0) spec.template.spec.containers]}
- {case: the oldest server that the policy supports, policy: {from: redis, cache: true}, set: {container.image: 'redis:7.0.1'}}
- {case: a full policy for a Redis without an append-only file, policy: {from: redis}, set: {container.image: 'redis:7'},
   finds: [crash-loses-writes Set(0) spec]}
- {case: a full policy for a Redis with that file, policy: {from: redis}, set: {container.image: 'redis:7', container.args: [--appendonly, 'yes']}}
- {case: what an engine needs, policy: {from: redis}}
- {case: data outside of the volume, policy: {from: kafka, with: {dataFolder: /database}}, set: {spec.podManagementPolicy: Parallel},
   finds: [engine-cannot-work Set(0) spec]}
- {case: the folder that the configuration names, policy: &kafka {from: kafka, with: {dataFolder: /data/logs}},
   set: &configured {spec.podManagementPolicy: Parallel, container.image: kafka, pod.volumes: [{name: config, configMap: {name: config}}]},
   others: [{kind: ConfigMap, metadata: {name: config}, data: {a: log.dirs=/data/logs}}]}
- {case: another folder than the configuration names, policy: *kafka, set: *configured,
   others: [{kind: ConfigMap, metadata: {name: config}, data: {a: log.dirs=/data/topics}}], finds: [engine-cannot-work Set(0) spec]}
- {case: SASL on some listener, policy: *kafka, set: *configured,
   others: [{kind: ConfigMap, metadata: {name: config}, data: {a: 'listener.security.protocol.map=CLIENT:SASL_SSL'}}], finds: [engine-needs Set(0) spec]}
- {case: another port, policy: *kafka, set: {spec.podManagementPolicy: Parallel, container.ports: [{containerPort: 9192}]},
   finds: [engine-cannot-work Set(0) spec]}
- {case: an option that is nowhere, policy: &mongodb {from: mongodb}, set: {spec.podManagementPolicy: Parallel}, finds: [engine-cannot-work Set(0) spec]}
- {case: an option that may be in a ConfigMap that is not given, policy: *mongodb, finds: [engine-needs Set(0) spec],
   set: &with-file {spec.podManagementPolicy: Parallel, pod.volumes: [{name: config, configMap: {name: config}}]}}
- {case: an option in a ConfigMap, policy: *mongodb, set: *with-file, others: [{kind: ConfigMap, metadata: {name: config}, data: {a: 'replSetName: rs0'}}]}
- {case: a policy for another database, policy: {from: mysql}, set: {container.image: 'redis:7'}, finds: [wrong-database Set(0) metadata.labels]}
- {case: a policy for a server with the same protocol, policy: {from: redis}, set: {container.image: eqalpha/keydb}}
- {case: hooks in the exporter, policy: {from: redis}, set: {pod.containers: [{name: metrics, image: redis_exporter}, {name: db, image: redis}]},
   finds: [wrong-database Set(0) spec.template.spec.containers.0]}
- {case: a full policy beside Sentinel, policy: {from: redis-failover}, finds: [engine-conflict Set(0) spec],
   set: &sentinel {pod.containers: [{name: db, image: redis}, {name: watch, image: redis, command: [redis-sentinel, /data/watch.conf]}]}}
- {case: the basic policy beside Sentinel, policy: {from: redis-basic}, set: *sentinel, finds: [engine-conflict Set(0) spec]}
- {case: the policy for Sentinel, policy: {from: redis-sentinel}, set: *sentinel}
- {case: the policy for Sentinel without one, policy: {from: redis-sentinel}, set: {container.image: redis}, finds: [engine-conflict Set(0) spec]}
- {case: a Sentinel that the policy names, policy: {from: redis-sentinel, with: {sentinelHost: watch}}, set: {container.image: redis}}
- {case: a Sentinel elsewhere that the policy does not name, policy: {from: redis-sentinel}, finds: [engine-cannot-work Set(0) spec],
   set: {container.image: redis, container.command: [sh, -c, 'redis-cli -h watch sentinel get-master-addr-by-name main']}}
- {case: a start script that only mentions Sentinel, policy: &lossy {role: {command: [role]}, protect: {spread: [zone]},
     hooks: {rejoin: {command: [follow]}, fence: {command: [let-go], target: all}, failover: {command: [take-over], loss: unreplicated}}},
   set: {container.image: redis, container.command: [sh, -c, "# No sentinel here.\nredis-server --appendonly yes --min-replicas-to-write 1"]}}
- {case: a failover with snapshots only, policy: *lossy, set: {container.image: redis, container.args: [--min-replicas-to-write, '1']},
   finds: [failover-weak Set(0) spec]}
- {case: a failover in cluster mode, policy: *lossy, set: {container.image: redis, container.args: [--cluster-enabled, 'yes']}, finds: [second-failover Set(0)]}
- {case: a Service for the first pod, policy: &hands-over {role: {command: [role]}, hooks: {switchover: {command: [hand-over], target: "role:primary"}}},
   set: {container.image: redis}, service: &pinned {spec.selector: {app: db, statefulset.kubernetes.io/pod-name: db-0}},
   finds: [pinned-service Service(0) spec.selector]}
- {case: a Service for the first pod that is moved, set: {container.image: redis}, service: *pinned,
   policy: {role: {command: [role], pinned: move}, hooks: {switchover: {command: [hand-over], target: "role:primary"}}}}
- {case: a Service for the first pod and a primary that stays, policy: {from: redis-basic}, set: {container.image: redis}, service: *pinned}
- {case: a Service for the first pod of a database whose clients find the leader, policy: *hands-over, set: {container.image: etcd}, service: *pinned}
- {case: the timeouts of a built-in policy, policy: {from: redis}, set: {container.livenessProbe: {tcpSocket: {port: 6379}}, container.resources: {}}}
- {case: a script that is replaced, policy: {from: redis, hooks: {bootstrap: {command: [mine]}}}, finds: [engine-changed Policy(0)]}
- {case: passwords only as hashes, policy: &redis-basic {from: redis-basic}, finds: [engine-cannot-work Set(0) spec],
   set: &hashed {pod.initContainers: &hashes [{name: users, command: [sh, -c, 'echo "user default on #$HASH +@all" >>"$ACL"; echo tls-key-file /tls/a.key']}]}}
- {case: hashes and a password file that the policy names, policy: {from: redis-basic, with: {passwordFile: /run/login}}, set: *hashed}
- {case: hashes and a password in a variable, policy: *redis-basic, set: {pod.initContainers: *hashes, container.env: [{name: REDISCLI_AUTH}]}}
- {case: hashes and a user with a plain password, policy: *redis-basic, set: {pod.initContainers: *hashes, container.args: [--user, admin, 'on', '>one']}}
- {case: hashes and a mounted Secret, policy: *redis-basic,
   set: {pod.initContainers: *hashes, pod.volumes: &secret [{name: secret, secret: {secretName: a}}],
     container.volumeMounts: [{name: data, mountPath: /data}, {name: secret, mountPath: /login}]}}
- {case: hashes and only the Secret for TLS, policy: *redis-basic, finds: [engine-cannot-work Set(0) spec],
   set: {pod.initContainers: *hashes, pod.volumes: *secret, container.volumeMounts: [{name: data, mountPath: /data}, {name: secret, mountPath: /tls}]}}
- {case: an image without a shell, policy: {from: etcd-basic}, set: &no-shell {container.image: 'quay.io/coreos/etcd:v3.6.0'},
   finds: [engine-cannot-work Set(0) spec]}
- {case: a shell for that image, policy: {from: etcd-basic, inject: {shell: 'busybox:1.37-musl'}}, set: *no-shell}
