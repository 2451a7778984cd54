%YAML 3.0
---
apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
