apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
hooks:
  init: {script: rejoin.sh, onFailure: recreate}
