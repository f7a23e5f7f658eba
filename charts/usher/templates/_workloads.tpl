{{/* The Deployments, their components and their ServiceAccounts. */}}

{{/* The workloads, as a YAML list. Each has `parts` (its components), `replicas`, and the
     `suffix` of its Deployment, ServiceAccount, roles and PDB. */}}
{{- define "usher.workloads" -}}
{{- $v := .Values -}}
{{- $parts := list "webhook" -}}
{{- if $v.controller.enabled }}{{ $parts = append $parts "controller" }}{{ end -}}
{{- if eq $v.certificates.source "own" }}{{ $parts = append $parts "certs" }}{{ end -}}
{{- if eq $v.topology "sidecar" -}}
{{ toYaml (list (dict "suffix" "" "parts" $parts "replicas" (int $v.replicas))) }}
{{- else -}}
{{- $replicas := dict "webhook" $v.replicas "controller" $v.controller.replicas "certs" $v.certificates.own.replicas -}}
{{- range $parts }}
- {suffix: {{ ternary "" (printf "-%s" .) (eq . "webhook") | quote }}, parts: [{{ . }}], replicas: {{ int (get $replicas .) }}}
{{- end }}
{{- end -}}
{{- end -}}

{{/* The ServiceAccount of a workload. Takes `root` and `suffix`. */}}
{{- define "usher.workloadAccount" -}}
{{- printf "%s%s" (default (include "usher.fullname" .root) .root.Values.serviceAccount.name) .suffix -}}
{{- end -}}

{{/* The ServiceAccount of a component. Takes `root` and `part`. */}}
{{- define "usher.componentAccount" -}}
{{- range include "usher.workloads" .root | fromYamlArray -}}
{{- if has $.part .parts }}{{ include "usher.workloadAccount" (dict "root" $.root "suffix" .suffix) }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* The controller's user name. */}}
{{- define "usher.controllerUser" -}}
system:serviceaccount:{{ .Release.Namespace }}:{{ include "usher.componentAccount" (dict "root" . "part" "controller") }}
{{- end -}}

{{/* The user names of all workloads, as a YAML list. */}}
{{- define "usher.users" -}}
{{- range include "usher.workloads" . | fromYamlArray }}
- {{ printf "system:serviceaccount:%s:%s" $.Release.Namespace (include "usher.workloadAccount" (dict "root" $ "suffix" .suffix)) | quote }}
{{- end }}
{{- end -}}

{{/* The user's Deployment strategy, merged with the default. Takes `root` and `isWebhook`.
     By default a new pod is ready before an old one stops. Host ports may leave no room for it, so
     there an old pod stops first, unless it is the only one. */}}
{{- define "usher.strategy" -}}
{{- $v := .root.Values -}}
{{- $given := default dict $v.strategy -}}
{{- $stopsFirst := and .isWebhook (not (empty $v.hostNetwork)) (gt (int $v.replicas) 1) -}}
{{- if eq (toString $given.type) "Recreate" -}}
type: Recreate
{{- else -}}
{{- $default := ternary (dict "maxUnavailable" 1 "maxSurge" 0) (dict "maxUnavailable" 0 "maxSurge" 1) $stopsFirst -}}
{{- $merged := include "usher.merged" (list $default $given.rollingUpdate) | fromYaml -}}
{{- /* Kubernetes rejects two zeros. Let it default the field that the user did not set. */ -}}
{{- $bothZero := empty (without (values $merged | toStrings) "0" "0%") -}}
type: RollingUpdate
rollingUpdate: {{ ternary $given.rollingUpdate $merged $bothZero | toJson }}
{{- end -}}
{{- end -}}

{{/* Not empty if a rollout may stop every webhook pod before a new one is ready. */}}
{{- define "usher.rolloutStopsAllPods" -}}
{{- $strategy := include "usher.strategy" (dict "root" . "isWebhook" true) | fromYaml -}}
{{- $replicas := int .Values.replicas -}}
{{- $unavailable := toString (dig "rollingUpdate" "maxUnavailable" "25%" $strategy) -}}
{{- $count := trimSuffix "%" $unavailable | int -}}
{{- if hasSuffix "%" $unavailable }}{{ $count = div (mul $count $replicas) 100 }}{{ end -}}
{{- /* Kubernetes stops one pod if it may not add any. */ -}}
{{- if has (toString (dig "rollingUpdate" "maxSurge" "25%" $strategy)) (list "0" "0%") }}{{ $count = max $count 1 }}{{ end -}}
{{- if or (eq $strategy.type "Recreate") (ge (int $count) $replicas) }}true{{ end -}}
{{- end -}}
