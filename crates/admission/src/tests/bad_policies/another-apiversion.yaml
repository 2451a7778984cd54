apiVersion: stateful-guardian.io/v1
kind: GuardianPolicy
