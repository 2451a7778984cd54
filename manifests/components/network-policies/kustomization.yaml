# NetworkPolicies for a cluster that denies traffic by default. Add it to your overlay:
#   resources: [../../base]
#   components: [../../components/network-policies]
# `guardian install --network-policies` and the chart's `networkPolicies` print the same ones, and can adapt them.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
- network-policies.yaml
