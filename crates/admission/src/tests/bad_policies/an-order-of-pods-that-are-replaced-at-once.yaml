apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
update: {strategy: recreate, first: "ordinal:0"}
