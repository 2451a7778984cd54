apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
hooks:
  preStop: {script: rejoin.sh, timeout: 591s}
