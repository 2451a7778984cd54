apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
hooks:
  rejoin: {script: "%2e%2e%2frejoin.sh"}
