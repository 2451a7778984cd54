{{- /* The objects that docs/guide/kubectl.md shows, for each repository in the values. */}}
{{- define "guardian.binding" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: {{ .name }}, namespace: {{ .namespace | quote }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ .role }}}
subjects: {{ toJson .subjects }}
{{- end }}

{{- $own := .Release.Namespace }}
{{- $all := list }}
{{- $homes := dict }}
{{- $accountsOf := dict }}
{{- range $name, $repository := .Values.repositories }}
{{- $account := dict "kind" "ServiceAccount" "name" $name "namespace" $repository.namespace }}
{{- $all = append $all $account }}
{{- $_ := set $homes $repository.namespace true }}
{{- range $repository.definition.namespaces }}
{{- $_ := set $accountsOf . (append (get $accountsOf . | default list) $account) }}
{{- end }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name | quote }}
  namespace: {{ $repository.namespace | quote }}
  {{- with $repository.serviceAccountAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name | quote }}
  namespace: {{ $repository.namespace | quote }}
  labels: {stateful-guardian.io/repository: "true"}
data:
  repository.yaml: {{ toYaml $repository.definition | quote }}
{{- end }}

{{- with $all }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: guardian-repositories}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: guardian-repository}
subjects: {{ toJson . }}
{{- end }}

{{- $scheduler := list (dict "kind" "ServiceAccount" "name" "guardian-scheduler" "namespace" $own) }}
{{- range $home, $_ := $homes }}
{{- include "guardian.binding" (dict "name" "guardian-scheduler" "namespace" $home "role" "guardian-scheduler-jobs" "subjects" $scheduler) }}
{{- end }}

{{- $controller := list (dict "kind" "ServiceAccount" "name" "guardian-controller" "namespace" $own) }}
{{- range $namespace, $accounts := $accountsOf }}
{{- $proofs := printf "%s-proofs" $namespace }}
{{- include "guardian.binding" (dict "name" "guardian-backups" "namespace" $namespace "role" "guardian-backups" "subjects" $accounts) }}
---
apiVersion: v1
kind: Namespace
metadata:
  name: {{ $proofs }}
  labels: {{ merge (dict "stateful-guardian.io/enabled" "true") $.Values.proofNamespaceLabels | toJson }}
  annotations:
    stateful-guardian.io/allow-deletion: "true"
    stateful-guardian.io/proof-of: {{ $namespace | quote }}
{{- include "guardian.binding" (dict "name" "guardian-controller" "namespace" $proofs "role" "guardian-namespace" "subjects" $controller) }}
{{- include "guardian.binding" (dict "name" "guardian-proofs" "namespace" $proofs "role" "guardian-proofs" "subjects" $accounts) }}
{{- end }}
