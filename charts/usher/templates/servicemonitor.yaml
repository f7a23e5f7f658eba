{{- include "usher.resolveValues" . -}}
{{- $at := .Values.metrics.serviceMonitor }}
{{- if $at.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
{{ include "usher.metadata" (dict "root" . "labels" $at.labels) }}
spec:
  selector:
    matchLabels:
      {{- include "usher.selectorLabels" (list . (dict "suffix" "")) | nindent 6 }}
      app.kubernetes.io/component: metrics
  endpoints:
    {{- range include "usher.healthPorts" . | fromYamlArray }}
    - {{ include "usher.merged" (list (dict "path" "/metrics") $at.endpoint (dict "port" .name)) | nindent 6 | trim }}
    {{- end }}
{{- end }}
