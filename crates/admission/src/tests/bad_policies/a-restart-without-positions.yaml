apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
hooks:
  restart: {script: rejoin.sh}
