{{/* Released helpers for names and labels, which extraObjects or a parent chart may call with a list.
     The chart itself does not call them. Its templates take the root, one value, or a dict. */}}

{{/* Takes (list root (dict "suffix" suffix)). */}}
{{- define "usher.selectorLabels" -}}
{{- include "usher.workloadSelector" (dict "root" (first .) "suffix" (last .).suffix) -}}
{{- end -}}

{{/* Takes (list root (dict "suffix" suffix)). */}}
{{- define "usher.serviceAccountName" -}}
{{- include "usher.workloadAccount" (dict "root" (first .) "suffix" (last .).suffix) -}}
{{- end -}}

{{/* Takes (list root part). */}}
{{- define "usher.accountOf" -}}
{{- include "usher.componentAccount" (dict "root" (first .) "part" (last .)) -}}
{{- end -}}

{{/* The user name of a ServiceAccount. Takes (list root account). */}}
{{- define "usher.user" -}}
system:serviceaccount:{{ (first .).Release.Namespace }}:{{ last . }}
{{- end -}}
