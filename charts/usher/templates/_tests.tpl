{{/* A `helm test` pod, without its containers. Takes `root` and `suffix`. */}}
{{- define "usher.testPod" -}}
{{- $v := .root.Values -}}
{{- $name := include "usher.fullname" .root -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ printf "%s%s" $name .suffix | quote }}
  namespace: {{ .root.Release.Namespace | quote }}
  labels:
    {{- include "usher.merged" (list $v.commonLabels $v.podLabels (include "usher.ownLabels" .root | fromYaml) (include "usher.testLabels" .root | fromYaml)) | nindent 4 }}
  annotations:
    {{- include "usher.merged" (list $v.podAnnotations (dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation")) | nindent 4 }}
spec:
  restartPolicy: Never
  activeDeadlineSeconds: 120
  {{- include "usher.jobPod" (dict "root" .root "account" (printf "%s-test" $name)) | nindent 2 }}
{{- end -}}
