{{/* Everything that the chart reads from the cluster. Without a cluster (`helm template`, Argo CD),
     lookups return nothing and the output depends on the values alone. */}}

{{/* The gate secret: the user's, the installed one, or a new one. None is generated without a
     cluster, because it would change on every render. */}}
{{- define "usher.gateSecret" -}}
{{- if .Values.registration.gate.secret -}}
{{- .Values.registration.gate.secret -}}
{{- else if lookup "v1" "Namespace" "" "kube-system" -}}
{{- $installed := lookup "v1" "Secret" .Release.Namespace (printf "%s-gate" (include "usher.fullname" .)) -}}
{{- dig "data" "secret" "" $installed | b64dec | default (randAlphaNum 40 | lower) -}}
{{- end -}}
{{- end -}}

{{/* Not empty if an upgrade finds a registered gate and a webhook pod without a gate secret. */}}
{{- define "usher.podsLackGateSecret" -}}
{{- $name := printf "%s-gate" (include "usher.fullname" .) -}}
{{- if lookup "admissionregistration.k8s.io/v1" "ValidatingWebhookConfiguration" "" $name -}}
{{- $selector := include "usher.selectorLabels" (list . (dict "suffix" "")) | fromYaml -}}
{{- range (lookup "v1" "Pod" .Release.Namespace "").items -}}
{{- $labels := pick (default dict .metadata.labels) "app.kubernetes.io/name" "app.kubernetes.io/instance" -}}
{{- $hasSecret := dig "annotations" "checksum/gate-secret" "" .metadata -}}
{{- $hasEnded := has .status.phase (list "Succeeded" "Failed") -}}
{{- if and (deepEqual $labels $selector) (not $hasSecret) (not $hasEnded) }}true{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The expressions that AKS has already added to a namespaceSelector, as a YAML list. AKS then
     owns the field, and server-side apply accepts only the same value.
     Takes (list root kind suffix). */}}
{{- define "usher.aksExpressions" -}}
{{- $name := print (include "usher.fullname" (first .)) (last .) -}}
{{- $installed := lookup "admissionregistration.k8s.io/v1" (print (index . 1) "WebhookConfiguration") "" $name -}}
{{- range dig "metadata" "managedFields" list $installed -}}
{{- if eq .manager "admissionsenforcer" -}}
{{- range (first $installed.webhooks).namespaceSelector.matchExpressions -}}
{{- if has .key (list "control-plane" "kubernetes.azure.com/managedby") }}
- {{ toJson . }}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
