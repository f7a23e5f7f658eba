{{- include "usher.resolveValues" . -}}
{{- $name := include "usher.fullname" . }}
{{- $own := eq .Values.certificates.source "own" }}
# Connects to the webhook through its Service and checks certificates and caBundles. Read-only.
apiVersion: v1
kind: Pod
metadata:
  name: {{ printf "%s-test" $name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "usher.merged" (list .Values.commonLabels (include "usher.ownLabels" . | fromYaml) (include "usher.testLabels" . | fromYaml)) | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  restartPolicy: Never
  activeDeadlineSeconds: 120
  serviceAccountName: {{ include "usher.accountOf" (list . (ternary "certs" "webhook" $own)) | quote }}
  automountServiceAccountToken: {{ $own }}
  enableServiceLinks: false
  {{- with include "usher.pullSecrets" . | fromYamlArray }}
  imagePullSecrets:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.podSecurityContext }}
  securityContext:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: inspect
      {{- include "usher.anyContainer" (list .) | nindent 6 }}
      args:
        - certs
        - inspect
        {{- include "usher.flags" (dict
          "address" (printf "%s.%s.svc:%d" $name .Release.Namespace (int .Values.service.port))
          "name" (printf "%s.%s.svc" $name .Release.Namespace)
          "secret" (ternary (printf "%s/%s" .Release.Namespace (include "usher.secretName" .)) nil $own)
          "ca" (ternary nil "/certs/ca.crt" $own)
        ) | nindent 8 }}
        {{- if $own }}
        {{- include "usher.configurationFlags" . | nindent 8 }}
        {{- end }}
      {{- with .Values.webhook.resources }}
      resources:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if not $own }}
      volumeMounts:
        - {name: ca, mountPath: /certs, readOnly: true}
      {{- end }}
  {{- if not $own }}
  volumes:
    - name: ca
      secret:
        secretName: {{ include "usher.secretName" . | quote }}
        defaultMode: 0440
        items:
          - {key: ca.crt, path: ca.crt}
  {{- end }}
  {{- with .Values.nodeSelector }}
  nodeSelector:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.tolerations }}
  tolerations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
