apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
rules:
- {name: a, when: {cause: [Crash], times: 0}, do: [recreate]}
