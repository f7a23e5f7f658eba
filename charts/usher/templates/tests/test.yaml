{{- include "usher.resolveValues" . -}}
# Sends dry runs through the API server, to see that it can call Usher.
{{ include "usher.testPod" (dict "root" . "suffix" "-test") }}
  containers:
    - name: probe
      {{- include "usher.jobContainer" (dict "root" . "resources" .Values.webhook.resources) | nindent 6 }}
      args:
        - probe
        {{- include "usher.flags" (dict "namespace" .Release.Namespace) | nindent 8 }}
        {{- include "usher.configurationFlags" . | nindent 8 }}
        {{- include "usher.commonLabelsFlag" . | nindent 8 }}
