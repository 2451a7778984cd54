apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
hooks:
  freeze: {script: rejoin.sh, ready: frozen}
