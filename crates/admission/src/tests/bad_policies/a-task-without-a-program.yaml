apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
tasks: {nightly: {schedule: "0 3 * * *"}}
