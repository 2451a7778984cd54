{{- /* The text of a file, with the namespace of the release in all places that name the guardian's own, and in alerts the address of the runbook. */}}
{{- define "guardian.text" }}
{{- $root := index . 0 }}
{{- $own := $root.Release.Namespace }}
{{- $root.Files.Get (index . 1)
  | replace "namespace: stateful-guardian" (printf "namespace: %q" $own)
  | replace "kube-node-lease, stateful-guardian]" (printf "kube-node-lease, %q]" $own)
  | replace ".stateful-guardian.svc" (printf ".%s.svc" $own)
  | replace `{{ with "" }}` (printf "{{ with %q }}" ($root.Values.monitoring.runbook | default "")) }}
{{- end }}

{{- /* Whether the values leave an object in: "true" or nothing. */}}
{{- define "guardian.wanted" }}
{{- $root := index . 0 }}
{{- $object := index . 1 }}
{{- $own := $root.Values.certManager }}
{{- if eq $object.kind "Namespace" }}
{{- include "guardian.makesNamespace" $root }}
{{- else if and $own.enabled (has $object.kind (list "Role" "RoleBinding")) (eq $object.metadata.name "guardian-certs") }}
{{- else if and $own.issuerRef (hasPrefix "cert-manager.io/" $object.apiVersion) (ne $object.metadata.name "guardian-webhook") }}
{{- else }}true
{{- end }}
{{- end }}

{{- /*
Whether the release has the Namespace: if it makes it, not if it has found it. Helm 3 cannot install a Namespace that its own --create-namespace
has made a moment before.
*/}}
{{- define "guardian.makesNamespace" }}
{{- $found := lookup "v1" "Namespace" "" .Release.Namespace }}
{{- if $found }}
{{- $annotations := $found.metadata.annotations | default dict }}
{{- if eq (index $annotations "meta.helm.sh/release-name" | default "") .Release.Name }}true{{ end }}
{{- else if semverCompare ">=4-0" .Capabilities.HelmVersion.Version }}true
{{- end }}
{{- end }}

{{- define "guardian.change" }}
{{- $root := index . 0 }}
{{- $object := index . 1 }}
{{- $values := $root.Values }}
{{- $kind := $object.kind }}
{{- $metadata := $object.metadata }}
{{- $everywhere := list "Namespace" "ClusterRole" "ClusterRoleBinding" "MutatingWebhookConfiguration" "ValidatingWebhookConfiguration"
  "ValidatingAdmissionPolicy" "ValidatingAdmissionPolicyBinding" }}
{{- if not (has $kind $everywhere) }}
{{- $_ := set $metadata "namespace" $root.Release.Namespace }}
{{- end }}
{{- $labels := dict "app.kubernetes.io/part-of" "stateful-guardian" }}
{{- $annotations := dict }}
{{- if has $kind (list "ServiceMonitor" "PodMonitor" "PrometheusRule") }}
{{- $labels = merge $labels $values.monitoring.labels }}
{{- else if eq $kind "Deployment" }}
{{- include "guardian.changeDeployment" . }}
{{- else if eq $kind "NetworkPolicy" }}
{{- include "guardian.changeNetworkPolicy" (list $object $values.networkPolicies) }}
{{- else if eq $kind "Namespace" }}
{{- $_ := set $metadata "name" $root.Release.Namespace }}
{{- $_ := set $metadata.labels "pod-security.kubernetes.io/enforce" (include "guardian.podSecurity" $root) }}
{{- else if and (hasSuffix "WebhookConfiguration" $kind) $values.certManager.enabled }}
{{- $_ := set $annotations "cert-manager.io/inject-ca-from" (printf "%s/guardian-webhook" $root.Release.Namespace) }}
{{- else if and (eq $kind "Certificate") (eq $metadata.name "guardian-webhook") $values.certManager.issuerRef }}
{{- $_ := set $object.spec "issuerRef" $values.certManager.issuerRef }}
{{- end }}
{{- /* Uninstalling the release leaves what cannot be made again: who has approved which policy. */}}
{{- if or (eq $kind "Namespace") (eq $metadata.name "guardian-approvals") }}
{{- $_ := set $annotations "helm.sh/resource-policy" "keep" }}
{{- end }}
{{- $_ := set $metadata "labels" (merge ($metadata.labels | default dict) $labels $values.labels) }}
{{- with merge ($metadata.annotations | default dict) $annotations $values.annotations }}
{{- $_ := set $metadata "annotations" . }}
{{- end }}
{{- end }}

{{- define "guardian.changeDeployment" }}
{{- $root := index . 0 }}
{{- $object := index . 1 }}
{{- $values := $root.Values }}
{{- $part := trimPrefix "guardian-" $object.metadata.name }}
{{- $own := index $values $part }}
{{- with $own.replicas }}
{{- $_ := set $object.spec "replicas" . }}
{{- end }}

{{- $image := include "guardian.image" $root }}
{{- $container := first $object.spec.template.spec.containers }}
{{- $_ := set $container "image" $image }}
{{- $_ := set $container "resources" $own.resources }}
{{- range $container.env }}
{{- if eq .name "GUARDIAN_IMAGE" }}
{{- $_ := set . "value" $image }}
{{- end }}
{{- end }}
{{- if and (eq $part "webhook") $own.hostNetwork.enabled }}
{{- include "guardian.toHostNetwork" (list $object $container $own.hostNetwork) }}
{{- else if and (eq $part "controller") ($values.notifications).secret }}
{{- $_ := set (first $object.spec.template.spec.volumes).secret "secretName" $values.notifications.secret }}
{{- else if and (eq $part "certs") $values.certManager.enabled }}
{{- $_ := set $container "args" (list "certs" "--only-paths") }}
{{- end }}

{{- $pod := $object.spec.template }}
{{- range $field := list "priorityClassName" "nodeSelector" "tolerations" "affinity" "imagePullSecrets" }}
{{- $value := index $values $field }}
{{- if $value }}
{{- $_ := set $pod.spec $field $value }}
{{- else }}
{{- $_ := unset $pod.spec $field }}
{{- end }}
{{- end }}
{{- $_ := set $pod.metadata "labels" (merge $pod.metadata.labels $values.podLabels) }}
{{- with merge ($pod.metadata.annotations | default dict) $values.podAnnotations }}
{{- $_ := set $pod.metadata "annotations" . }}
{{- end }}
{{- end }}

{{- /* As the flags --egress-ports and --api-servers of `guardian install` do. */}}
{{- define "guardian.changeNetworkPolicy" }}
{{- $object := index . 0 }}
{{- $own := index . 1 }}
{{- if and (eq $object.metadata.name "guardian") $own.egressPorts }}
{{- $ports := list }}
{{- range $own.egressPorts }}
{{- $ports = append $ports (dict "port" (int .) "protocol" "TCP") }}
{{- end }}
{{- $_ := set $object.spec "egress" (append $object.spec.egress (dict "ports" $ports)) }}
{{- else if and (eq $object.metadata.name "guardian-webhook") $own.apiServers }}
{{- $system := dict "matchLabels" (dict "kubernetes.io/metadata.name" "kube-system") }}
{{- $peers := list }}
{{- range list "k8s-app" "app" }}
{{- $peers = append $peers (dict "namespaceSelector" $system "podSelector" (dict "matchLabels" (dict . "konnectivity-agent"))) }}
{{- end }}
{{- range without $own.apiServers "konnectivity" }}
{{- $peers = append $peers (dict "ipBlock" (dict "cidr" .)) }}
{{- end }}
{{- $_ := set (first $object.spec.ingress) "from" $peers }}
{{- end }}
{{- end }}

{{- /* As components/host-network does, which says why. */}}
{{- define "guardian.toHostNetwork" }}
{{- $object := index . 0 }}
{{- $container := index . 1 }}
{{- $ports := dict "https" (index . 2).port "probe" (index . 2).probePort }}
{{- $_ := set $object.spec.template.spec "hostNetwork" true }}
{{- $_ := set $object.spec.strategy "rollingUpdate" (dict "maxUnavailable" 1 "maxSurge" 0) }}
{{- $_ := set $object.spec.template.metadata.annotations "prometheus.io/port" (toString $ports.probe) }}
{{- $_ := set $container "args" (list "webhook" (printf "--listen=[::]:%v" $ports.https) (printf "--probe-listen=[::]:%v" $ports.probe)) }}
{{- range $container.ports }}
{{- $_ := set . "containerPort" (index $ports .name) }}
{{- end }}
{{- end }}

{{- /* The level of Pod Security that the guardian's pods need. */}}
{{- define "guardian.podSecurity" }}
{{- .Values.webhook.hostNetwork.enabled | ternary "privileged" "restricted" }}
{{- end }}

{{- define "guardian.image" }}
{{- with .Values.image }}
{{- $tag := .tag | default $.Chart.AppVersion }}
{{- .repository }}:{{ if .digest }}{{ splitList "@" $tag | first }}@{{ .digest }}{{ else }}{{ $tag }}{{ end }}
{{- end }}
{{- end }}

{{- /* As configMapGenerator makes it from manifests/monitoring/kustomization.yaml. */}}
{{- define "guardian.dashboard" }}
{{- $made := first (.Files.Get "monitoring/kustomization.yaml" | fromYaml).configMapGenerator }}
{{- $metadata := dict "name" $made.name "labels" $made.options.labels }}
{{- $data := dict "dashboard.json" (.Files.Get "monitoring/dashboard.json") }}
{{- $object := dict "apiVersion" "v1" "kind" "ConfigMap" "metadata" $metadata "data" $data }}
{{- include "guardian.change" (list . $object) }}
{{- toYaml $object }}
{{- end }}
