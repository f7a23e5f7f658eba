{{- include "usher.resolveValues" . -}}
{{- if .Values.rbac.create }}
{{- $roles := list }}
{{- range $workload := include "usher.workloads" . | fromYamlArray }}
{{- $account := include "usher.workloadAccount" (dict "root" $ "suffix" $workload.suffix) }}
{{- range $scope, $kind := dict "Cluster" "ClusterRole" "Namespaced" "Role" }}
{{- /* _rights.tpl has the rules of each component, such as usher.webhookClusterRules. */}}
{{- $rules := list }}
{{- range $part := $workload.parts }}
{{- $rules = append $rules (include (printf "usher.%s%sRules" $part $scope) $ | trim) }}
{{- end }}
{{- with join "\n" $rules | trim }}
{{- $roles = append $roles (dict "kind" $kind "suffix" $workload.suffix "account" $account "rules" .) }}
{{- end }}
{{- end }}
{{- end }}
{{- range include "usher.limitedPatches" . | fromYamlArray }}
{{- $account := include "usher.componentAccount" (dict "root" $ "part" .part) }}
{{- $roles = append $roles (dict "kind" "ClusterRole" "suffix" .suffix "account" $account "rules" (toYaml .rules)) }}
{{- end }}
{{- range $roles }}
{{- $metadata := include "usher.metadata" (dict "root" $ "suffix" .suffix "clusterWide" (eq .kind "ClusterRole")) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ .kind }}
{{ $metadata }}
rules:
  {{- .rules | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ .kind }}Binding
{{ $metadata }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ .kind }}
  name: {{ include "usher.fullname" $ }}{{ .suffix }}
subjects:
  - kind: ServiceAccount
    name: {{ .account | quote }}
    namespace: {{ $.Release.Namespace | quote }}
{{- end }}
{{- end }}
