apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
hooks:
  rejoin: {script: rejoin.sh, backoff: 1.5s}
