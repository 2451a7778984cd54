apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
hooks:
  prestop: {script: rejoin.sh}
