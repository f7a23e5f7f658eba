{{/* The serving certificate's Secret and host names. */}}

{{/* The Secret that holds the serving certificate; written by the agent, by cert-manager, or by you. */}}
{{- define "usher.secretName" -}}
{{- if eq .Values.certificates.source "secret" -}}
{{ .Values.certificates.existingSecret.name }}
{{- else -}}
{{ include "usher.fullname" . }}-tls
{{- end -}}
{{- end -}}

{{/* Host names of the certificate other than the Service's, as a YAML list. */}}
{{- define "usher.extraNames" -}}
{{- $names := default list .Values.certificates.extraNames -}}
{{- with .Values.webhook.url -}}
{{- $names = append $names (get (urlParse .) "hostname") -}}
{{- end -}}
{{ toYaml (uniq $names) }}
{{- end -}}
