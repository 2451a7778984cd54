apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
container: redis
container: valkey
