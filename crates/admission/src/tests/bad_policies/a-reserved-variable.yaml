apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
hooks:
  rejoin: {script: rejoin.sh, env: {GUARDIAN_POD: mine}}
