{{/* Fields shared by the specs of all pods, including those of `helm test` and the reports.
     Takes (list root serviceAccountName priorityClassName). */}}
{{- define "usher.anyPod" -}}
{{- $root := first . -}}
{{- $v := $root.Values -}}
serviceAccountName: {{ index . 1 | quote }}
automountServiceAccountToken: true
# A Service named usher would set USHER_PORT, which Usher reads as --port.
enableServiceLinks: false
{{- with include "usher.pullSecrets" $root | fromYamlArray }}
imagePullSecrets:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with last . }}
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
     preempt protected pods on a full node. Takes (list root serviceAccountName). */}}
{{- define "usher.jobPod" -}}
{{- $class := default "" (first .).Values.priorityClassName -}}
{{- include "usher.anyPod" (append . (ternary "" $class (hasPrefix "system-" $class))) -}}
{{- end -}}
