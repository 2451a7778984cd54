apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
readyAfter: join
hooks: {rejoin: {script: rejoin.sh, when: ready}}
