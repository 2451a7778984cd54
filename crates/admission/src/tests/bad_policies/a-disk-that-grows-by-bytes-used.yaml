apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
rules:
- {name: a, when: {usage: disk, above: 8Gi}, do: [resize], resize: {disk: {by: 25, max: 1Ti}}}
