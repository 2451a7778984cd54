apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
protect: {spread: [node name, kubernetes.io/hostname, kubernetes.io/hostname]}
