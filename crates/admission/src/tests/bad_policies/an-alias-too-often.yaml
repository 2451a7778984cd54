apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
hooks:
  rejoin: {env: {A: &a x}, command: [{{repeat 20000 *a,}}x]}
