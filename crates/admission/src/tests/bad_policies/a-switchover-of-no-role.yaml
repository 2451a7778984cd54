apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
role: {script: rejoin.sh}
hooks:
  switchover: {script: rejoin.sh}
