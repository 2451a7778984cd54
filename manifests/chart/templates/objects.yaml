{{- /*
The objects are those of the kustomize base, its components and its overlay, whose files are linked into this chart. Here is only what the
values change, so the two installations cannot differ by accident.
*/}}
{{- $files := list }}
{{- range (.Files.Get "base/kustomization.yaml" | fromYaml).resources }}
{{- $files = append $files (printf "base/%s" .) }}
{{- end }}
{{- if .Values.certManager.enabled }}
{{- $files = append $files "cert-manager/certificates.yaml" }}
{{- end }}
{{- if .Values.monitoring.enabled }}
{{- $files = concat $files (list "components/service-monitor/service-monitor.yaml" "monitoring/prometheus-rule.yaml") }}
{{- end }}
{{- if .Values.allNamespaces }}
{{- $files = append $files "components/all-namespaces/all-namespaces.yaml" }}
{{- end }}
{{- if .Values.monitoring.agents }}
{{- $files = append $files "components/agent-monitor/agent-monitor.yaml" }}
{{- end }}
{{- if (.Values.networkPolicies).enabled }}
{{- if and .Values.networkPolicies.apiServers .Values.webhook.hostNetwork.enabled }}
{{- fail "networkPolicies.apiServers would protect nothing, because NetworkPolicies do not apply to a webhook in the host network. Remove it, and use the nodes' firewall" }}
{{- end }}
{{- $files = append $files "components/network-policies/network-policies.yaml" }}
{{- end }}
{{- range $files }}
{{- range include "guardian.text" (list $ .) | splitList "\n---\n" }}
{{- $object := fromYaml . }}
{{- if include "guardian.wanted" (list $ $object) }}
{{- include "guardian.change" (list $ $object) }}
---
{{ toYaml $object }}
{{- end }}
{{- end }}
{{- end }}
{{- if .Values.monitoring.enabled }}
---
{{ include "guardian.dashboard" . }}
{{- end }}
