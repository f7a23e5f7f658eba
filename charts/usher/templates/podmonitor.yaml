{{- include "usher.resolveValues" . -}}
{{- $settings := .Values.metrics.podMonitor }}
{{- if $settings.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
{{ include "usher.metadata" (dict "root" . "labels" $settings.labels) }}
spec:
  selector:
    matchLabels:
      {{- include "usher.podLabels" . | nindent 6 }}
  podMetricsEndpoints:
    {{- /* The alerts and the dashboard expect the job name that the ServiceMonitor sets. */}}
    {{- $job := dict "targetLabel" "job" "replacement" (printf "%s-metrics" (include "usher.fullname" .)) }}
    {{- range include "usher.healthPorts" . | fromYamlArray }}
    - {{ include "usher.merged" (list (dict "path" "/metrics") $settings.endpoint (dict "port" .name "relabelings" (prepend (default list $settings.endpoint.relabelings) $job))) | nindent 6 | trim }}
    {{- end }}
{{- end }}
