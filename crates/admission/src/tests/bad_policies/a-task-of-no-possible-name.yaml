apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
tasks: {Night_ly: {command: [a]}}
