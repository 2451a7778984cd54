apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
container: -x
hooks:
  init: {script: gone.sh, timeout: soon}
  rejoin: {command: []}
