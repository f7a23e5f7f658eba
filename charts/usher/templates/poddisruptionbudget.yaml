{{- include "usher.resolveValues" . -}}
{{- if .Values.podDisruptionBudget.enabled }}
{{- range include "usher.workloads" . | fromYamlArray }}
{{- /* A PDB for a single pod would either do nothing or block drains. */}}
{{- if gt (int .replicas) 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "usher.metadata" (dict "root" $ "suffix" .suffix) }}
spec:
  maxUnavailable: {{ $.Values.podDisruptionBudget.maxUnavailable }}
  unhealthyPodEvictionPolicy: {{ $.Values.podDisruptionBudget.unhealthyPodEvictionPolicy }}
  selector:
    matchLabels:
      {{- include "usher.workloadSelector" (dict "root" $ "suffix" .suffix) | nindent 6 }}
{{- end }}
{{- end }}
{{- end }}
