apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
readyAfter: join
hooks: {init: {script: rejoin.sh}}
