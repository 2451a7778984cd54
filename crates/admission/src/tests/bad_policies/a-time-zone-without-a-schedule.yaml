apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
tasks: {nightly: {command: [a], timeZone: Europe/Paris}}
