apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
rules:
- {name: a, when: {cause: [Crash]}, do: [shed, rejoin, switchover, freeze, resize]}
