apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
role: {command: [role]}
hooks:
  rejoin: {command: [follow]}
  fence: {command: [let-go], target: all}
  failover: {command: [take-over], after: 8s}
