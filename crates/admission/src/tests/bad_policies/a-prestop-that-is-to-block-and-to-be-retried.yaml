apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
hooks:
  preStop:
    script: rejoin.sh
    onFailure: block
    retries: 3
