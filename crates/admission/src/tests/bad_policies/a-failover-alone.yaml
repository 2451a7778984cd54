apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
hooks:
  failover: {command: [take-over], retries: 2, acks: 0}
