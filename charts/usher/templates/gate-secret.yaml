{{- include "usher.resolveValues" . -}}
{{- with .Values.registration.gate.secret }}
apiVersion: v1
kind: Secret
{{ include "usher.metadata" (dict "root" $ "suffix" "-gate") }}
type: Opaque
data:
  secret: {{ b64enc . | quote }}
{{- end }}
