apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
hooks:
  leave: {script: rejoin.sh, target: "pod:redis-0"}
