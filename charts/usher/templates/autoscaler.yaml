{{- include "usher.resolveValues" . -}}
{{- $at := .Values.autoscaling }}
{{- if $at.enabled }}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
{{ include "usher.metadata" (dict "root" .) }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: {{ include "usher.fullname" . | quote }}}
  minReplicas: {{ int .Values.replicas }}
  maxReplicas: {{ int $at.maxReplicas }}
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: {type: Utilization, averageUtilization: {{ int $at.targetCPU }}}
{{- end }}
