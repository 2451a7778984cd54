# Policy for the StatefulSet opensearch, with OpenSearch 2 or 3. Apply it before the StatefulSet.
# `guardian explain --full -f examples/opensearch-basic` prints its hooks and scripts. Their sources are in engines/opensearch-basic.
apiVersion: v1
kind: ConfigMap
metadata:
  name: opensearch-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    from: opensearch-basic
    selector:
      matchLabels:
        app: opensearch
