apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
hooks:
  rejoin: {script: ../rejoin.sh}
