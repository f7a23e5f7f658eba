{{/* A `helm test` pod, without its containers. Takes a dict with `root`, the `suffix` of its name,
     the `part` whose ServiceAccount it runs as, and whether it `needsToken`. */}}
{{- define "usher.testPod" -}}
{{- $v := .root.Values -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ printf "%s%s" (include "usher.fullname" .root) .suffix | quote }}
  namespace: {{ .root.Release.Namespace | quote }}
  labels:
    {{- include "usher.merged" (list $v.commonLabels $v.podLabels (include "usher.ownLabels" .root | fromYaml) (include "usher.testLabels" .root | fromYaml)) | nindent 4 }}
  annotations:
    {{- include "usher.merged" (list $v.podAnnotations (dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation")) | nindent 4 }}
spec:
  restartPolicy: Never
  activeDeadlineSeconds: 120
  {{- include "usher.anyPod" (list .root (include "usher.accountOf" (list .root .part)) .needsToken) | nindent 2 }}
{{- end -}}
