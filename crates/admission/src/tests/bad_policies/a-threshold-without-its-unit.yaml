apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
warnAt: {volume: 90, memory: 101%}
