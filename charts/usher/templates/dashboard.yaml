{{- include "usher.resolveValues" . -}}
{{- $settings := .Values.metrics.dashboard }}
{{- if $settings.enabled }}
apiVersion: v1
kind: ConfigMap
{{ include "usher.metadata" (dict "root" . "suffix" "-dashboard" "labels" $settings.labels "annotations" $settings.annotations) }}
data:
  usher.json: |
    {{- .Files.Get "files/dashboard.json" | nindent 4 }}
{{- end }}
