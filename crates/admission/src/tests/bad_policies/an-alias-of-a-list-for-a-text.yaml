apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
hooks:
  init: {command: &a [redis-cli, ping]}
  rejoin: {command: [sh, -c, *a]}
