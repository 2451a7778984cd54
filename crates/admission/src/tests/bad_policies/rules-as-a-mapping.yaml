apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
rules:
  memory: {when: {cause: [Crash]}, do: [recreate]}
