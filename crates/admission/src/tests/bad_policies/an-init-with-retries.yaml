apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
hooks:
  init: {script: rejoin.sh, retries: 1, backoff: 1s, idempotent: true}
