apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
update: {strategy: unblock, window: "02:00-03:00 UTC", approval: false}
