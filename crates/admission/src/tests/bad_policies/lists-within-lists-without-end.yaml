apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
hooks:
  rejoin: {command: {{repeat 5000 [}}{{repeat 5000 ]}}}
