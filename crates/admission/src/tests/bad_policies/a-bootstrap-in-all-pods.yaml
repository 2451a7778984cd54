apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
hooks:
  bootstrap: {script: rejoin.sh, target: all}
