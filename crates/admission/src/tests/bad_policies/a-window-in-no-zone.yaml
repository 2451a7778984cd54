apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
update: {strategy: guarded, window: "Sat 02:00-05:00 Europe/Atlantis"}
