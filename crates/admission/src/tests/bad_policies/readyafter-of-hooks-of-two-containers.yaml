apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
readyAfter: join
hooks:
  join: {script: rejoin.sh}
  rejoin: {script: rejoin.sh, container: proxy}
