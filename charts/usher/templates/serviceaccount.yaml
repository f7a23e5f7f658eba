{{- include "usher.resolveValues" . -}}
{{- if .Values.serviceAccount.create }}
{{- range include "usher.workloads" . | fromYamlArray }}
---
apiVersion: v1
kind: ServiceAccount
{{ include "usher.metadata" (dict "root" $ "name" (include "usher.workloadAccount" (dict "root" $ "suffix" .suffix)) "annotations" $.Values.serviceAccount.annotations) }}
# Pods that need the token mount it explicitly.
automountServiceAccountToken: false
{{- end }}
{{- end }}
