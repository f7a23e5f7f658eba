{{- include "usher.resolveValues" . -}}
{{- $name := include "usher.fullname" . }}
{{- $own := eq .Values.certificates.source "own" }}
# Connects to the webhook through its Service and checks certificates and caBundles. Read-only.
{{ include "usher.testPod" (dict "root" . "suffix" "-test" "part" (ternary "certs" "webhook" $own) "needsToken" $own) }}
  containers:
    - name: inspect
      {{- include "usher.jobContainer" (list . .Values.webhook.resources) | nindent 6 }}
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
