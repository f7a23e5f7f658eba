{{- include "usher.resolveValues" . -}}
{{- $settings := .Values.metrics.serviceMonitor }}
{{- if $settings.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
{{ include "usher.metadata" (dict "root" . "labels" $settings.labels) }}
spec:
  selector:
    matchLabels:
      {{- include "usher.workloadSelector" (dict "root" . "suffix" "") | nindent 6 }}
      app.kubernetes.io/component: metrics
  endpoints:
    {{- range include "usher.healthPorts" . | fromYamlArray }}
    - {{ include "usher.merged" (list (dict "path" "/metrics") $settings.endpoint (dict "port" .name)) | nindent 6 | trim }}
    {{- end }}
{{- end }}
