---
apiVersion: v1
kind: PersistentVolume
metadata: {name: "@NAME@"}
spec:
  storageClassName: local
  capacity: {storage: 10Gi}
  accessModes: [ReadWriteOnce]
  local: {path: "@FOLDER@"}
  nodeAffinity:
    required:
      nodeSelectorTerms:
      - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: ["@NODE@"]}]
