apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
update: {strategy: guarded, window: "Saturday 02:00-05:00 UTC"}
