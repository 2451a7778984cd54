apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
rules:
- {name: a, when: {cause: [Crash]}, do: [recreate, {run: backup}], undo: [{run: backup}]}
tasks: {backup: {snapshot: true, schedule: "0 3 * * *"}}
