apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
rules:
- {name: a, when: {usage: cpu, above: 512Mi}, do: [recreate]}
- {name: b, when: {usage: memory, above: 85 %}, do: [recreate]}
