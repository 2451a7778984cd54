apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
rules:
- {name: a, when: {usage: memory, volume: data, above: 80%}, do: [resize], resize: {disk: {max: 1Ti}, memory: {max: 1Gi}}}
