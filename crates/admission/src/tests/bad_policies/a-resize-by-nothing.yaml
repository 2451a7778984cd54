apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
rules:
- {name: a, when: {usage: memory, above: 85%}, do: [resize], resize: {memory: {by: 0%, max: 2Gi}, cpu: {by: 12.5%, max: 2}}}
