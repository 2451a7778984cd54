# Policy for the StatefulSet vault, with OpenBao 2, or Vault 1.15 or later. Apply it before the StatefulSet.
# `guardian explain --full -f examples/openbao-basic` prints its hooks and scripts. Their sources are in engines/openbao-basic.
apiVersion: v1
kind: ConfigMap
metadata:
  name: openbao-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    from: openbao-basic
    selector:
      matchLabels:
        app: vault
    container: vault
