{{- include "usher.resolveValues" . -}}
{{- if .Values.rbac.create }}
{{- range $workload := include "usher.workloads" . | fromYamlArray }}
{{- range $scope, $kind := dict "Cluster" "ClusterRole" "Namespaced" "Role" }}
{{- $metadata := include "usher.metadata" (dict "root" $ "suffix" $workload.suffix "clusterWide" (eq $scope "Cluster")) }}
{{- with include "usher.rules" (list $ $workload $scope) | trim }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
{{ $metadata }}
rules:
  {{- . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
{{ $metadata }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ $kind }}
  name: {{ include "usher.fullname" $ }}{{ $workload.suffix }}
subjects:
  - kind: ServiceAccount
    name: {{ include "usher.serviceAccountName" (list $ $workload) | quote }}
    namespace: {{ $.Release.Namespace | quote }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
