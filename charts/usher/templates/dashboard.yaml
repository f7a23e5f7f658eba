{{- include "usher.resolveValues" . -}}
{{- $at := .Values.metrics.dashboard }}
{{- if $at.enabled }}
apiVersion: v1
kind: ConfigMap
{{ include "usher.metadata" (dict "root" . "suffix" "-dashboard" "labels" $at.labels "annotations" $at.annotations) }}
data:
  usher.json: |
    {{- .Files.Get "files/dashboard.json" | nindent 4 }}
{{- end }}
