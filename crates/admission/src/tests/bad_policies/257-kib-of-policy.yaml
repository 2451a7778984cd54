apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
# {{repeat 263168 x}}
