{{- include "usher.resolveValues" . -}}
{{- $settings := .Values.autoscaling }}
{{- if $settings.enabled }}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
{{ include "usher.metadata" (dict "root" .) }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: {{ include "usher.fullname" . | quote }}}
  minReplicas: {{ int .Values.replicas }}
  maxReplicas: {{ int $settings.maxReplicas }}
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: {type: Utilization, averageUtilization: {{ int $settings.targetCPU }}}
{{- end }}
