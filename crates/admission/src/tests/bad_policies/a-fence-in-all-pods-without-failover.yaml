apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
hooks:
  fence: {command: [let-go], target: all}
