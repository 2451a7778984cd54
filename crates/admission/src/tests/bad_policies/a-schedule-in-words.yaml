apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
tasks: {nightly: {command: [a], schedule: every night}}
