apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
# {{repeat 1048576 x}}
