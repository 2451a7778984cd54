apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector: {matchExpressions: [{key: app, operator: Exists, values: [a]}]}
