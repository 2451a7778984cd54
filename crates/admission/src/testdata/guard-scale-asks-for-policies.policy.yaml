apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redis-sts
  labels: {app: redis}
