apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
{{repeat 300 k}}: 1
