apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
tasks:
- {name: backup, script: rejoin.sh}
