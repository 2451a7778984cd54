apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
hooks:
  shutdown: {script: rejoin.sh, target: "ordinal:-1"}
