apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
update: {strategy: guarded, keep: 2}
tasks: {backup: {snapshot: true, schedule: "0 3 * * *", keep: 0}}
