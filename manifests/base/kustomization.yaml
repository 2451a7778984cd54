# kubectl apply -k manifests/base
# To use another image, an overlay sets `images` and copies the webhook's image into GUARDIAN_IMAGE: see overlays/dev.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: stateful-guardian
labels:
- pairs:
    app.kubernetes.io/part-of: stateful-guardian
resources:
- namespace.yaml
- certs.yaml
- webhook.yaml
- webhook-configurations.yaml
- controller.yaml
- controller-rights.yaml
- ledgers.yaml
- updates.yaml
- requests.yaml
- scheduler.yaml
- backup-rights.yaml
transformers:
# kustomize takes this kind for one that belongs to a namespace, unless it is very new. What may be missing is added before it is removed.
- |-
  apiVersion: builtin
  kind: PatchTransformer
  metadata: {name: of-the-cluster}
  target: {kind: ValidatingAdmissionPolicy.*}
  patch: |-
    - {op: add, path: /metadata/namespace, value: ""}
    - {op: remove, path: /metadata/namespace}
