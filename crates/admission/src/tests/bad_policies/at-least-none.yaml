apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
protect: {minReplicas: 0}
