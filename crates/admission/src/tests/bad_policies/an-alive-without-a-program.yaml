apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
hooks:
  position: {script: rejoin.sh, alive: {}}
