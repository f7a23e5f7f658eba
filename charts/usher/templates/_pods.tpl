{{/* Fields shared by the specs of all pods, including those of `helm test` and the reports.
     Takes `root`, `account` and `priorityClassName`. */}}
{{- define "usher.anyPod" -}}
{{- $v := .root.Values -}}
serviceAccountName: {{ .account | quote }}
automountServiceAccountToken: true
# A Service named usher would set USHER_PORT, which Usher reads as --port.
enableServiceLinks: false
{{- with include "usher.pullSecrets" .root | fromYamlArray }}
imagePullSecrets:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .priorityClassName }}
priorityClassName: {{ . | quote }}
{{- end }}
{{- with $v.runtimeClassName }}
runtimeClassName: {{ . | quote }}
{{- end }}
{{- with $v.podSecurityContext }}
securityContext:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $v.nodeSelector }}
nodeSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $v.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/* The same for the pods that run once. They get no system PriorityClass, with which they would
     preempt protected pods on a full node. Takes `root` and `account`. */}}
{{- define "usher.jobPod" -}}
{{- $class := default "" .root.Values.priorityClassName -}}
{{- include "usher.anyPod" (dict "root" .root "account" .account "priorityClassName" (ternary "" $class (hasPrefix "system-" $class))) -}}
{{- end -}}
