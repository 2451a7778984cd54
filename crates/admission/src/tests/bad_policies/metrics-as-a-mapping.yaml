apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
metrics: {clients: {type: gauge}}
