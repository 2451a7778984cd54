apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
rules:
- {name: a, when: {usage: disk, above: 80%}, do: [resize], resize: {disk: {by: 25%}}}
