apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
metrics:
- {name: clients, type: gauge, url: "http://169.254.169.254/"}
