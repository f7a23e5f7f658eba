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

{{/* The ServiceAccount of a workload. Takes (list root workload). */}}
{{- define "usher.serviceAccountName" -}}
{{- $root := first . -}}
{{- printf "%s%s" (default (include "usher.fullname" $root) $root.Values.serviceAccount.name) (last .).suffix -}}
{{- end -}}

{{/* The ServiceAccount of a component. Takes (list root part). */}}
{{- define "usher.accountOf" -}}
{{- $root := first . -}}
{{- $part := last . -}}
{{- range include "usher.workloads" $root | fromYamlArray -}}
{{- if has $part .parts }}{{ include "usher.serviceAccountName" (list $root .) }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* The user name of a ServiceAccount. Takes (list root account). */}}
{{- define "usher.user" -}}
system:serviceaccount:{{ (first .).Release.Namespace }}:{{ last . }}
{{- end -}}

{{/* The controller's user name. */}}
{{- define "usher.controllerUser" -}}
{{- include "usher.user" (list . (include "usher.accountOf" (list . "controller"))) -}}
{{- end -}}

{{/* The user names of all workloads, as a YAML list. */}}
{{- define "usher.users" -}}
{{- range include "usher.workloads" . | fromYamlArray }}
- {{ include "usher.user" (list $ (include "usher.serviceAccountName" (list $ .))) | quote }}
{{- end }}
{{- end -}}

{{/* The user's Deployment strategy, merged with the default. Takes (list values isWebhook).
     By default a new pod is ready before an old one stops. Host ports may leave no room for it, so
     there an old pod stops first, unless it is the only one. */}}
{{- define "usher.strategy" -}}
{{- $v := first . -}}
{{- $given := default dict $v.strategy -}}
{{- $stopsFirst := and (last .) (not (empty $v.hostNetwork)) (gt (int $v.replicas) 1) -}}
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
{{- $strategy := include "usher.strategy" (list .Values true) | fromYaml -}}
{{- $replicas := int .Values.replicas -}}
{{- $unavailable := toString (dig "rollingUpdate" "maxUnavailable" "25%" $strategy) -}}
{{- $count := trimSuffix "%" $unavailable | int -}}
{{- if hasSuffix "%" $unavailable }}{{ $count = div (mul $count $replicas) 100 }}{{ end -}}
{{- /* Kubernetes stops one pod if it may not add any. */ -}}
{{- if has (toString (dig "rollingUpdate" "maxSurge" "25%" $strategy)) (list "0" "0%") }}{{ $count = max $count 1 }}{{ end -}}
{{- if or (eq $strategy.type "Recreate") (ge (int $count) $replicas) }}true{{ end -}}
{{- end -}}

{{/* The user's affinity, with a preference for separate nodes. Takes (list values selector).
     The scheduler ignores all soft spread constraints on a node that lacks the key of one. */}}
{{- define "usher.affinity" -}}
{{- $v := first . -}}
{{- $default := dict -}}
{{- if $v.topologySpreadConstraints -}}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (last . | fromYaml)) -}}
{{- $preferred := list (dict "weight" 100 "podAffinityTerm" $term) -}}
{{- $default = dict "podAntiAffinity" (dict "preferredDuringSchedulingIgnoredDuringExecution" $preferred) -}}
{{- end -}}
{{- range $kind, $rules := $v.affinity }}{{ $_ := set $default $kind $rules }}{{ end -}}
{{ toYaml $default }}
{{- end -}}

{{/* The volume with the webhook's key pair and gate secret: written by the sidecar agent, or
     mounted from the Secret without the CA key. */}}
{{- define "usher.certsVolume" -}}
name: certs
{{- if and (eq .Values.certificates.source "own") (eq .Values.topology "sidecar") }}
emptyDir: {medium: Memory, sizeLimit: 1Mi}
{{- else }}
secret:
  secretName: {{ include "usher.secretName" . | quote }}
  defaultMode: 0440
  items:
    - {key: tls.crt, path: tls.crt}
    - {key: tls.key, path: tls.key}
    {{- if include "usher.agentHasGateSecret" . }}
    - {key: gate-secret, path: gate-secret}
    {{- end }}
{{- end }}
{{- end -}}
