apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
hooks:
  join: {script: rejoin.sh, when: later}
