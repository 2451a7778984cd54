apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
rules:
- {name: a, when: {cause: [Crash]}, until: {below: 5}, do: [recreate]}
