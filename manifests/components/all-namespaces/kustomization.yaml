# Gives the controller its permissions in all namespaces, so that the label alone enables one. Add it to your overlay:
#   resources: [../../base]
#   components: [../../components/all-namespaces]
# The chart's `allNamespaces` installs the same objects.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
- all-namespaces.yaml
