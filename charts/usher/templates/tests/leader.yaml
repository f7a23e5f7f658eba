{{- include "usher.resolveValues" . -}}
{{- $controller := .Values.controller }}
{{- if and $controller.enabled (not (has "--no-leader-elect" (default list $controller.extraArgs))) }}
# Waits until a controller renews its Lease. A rollout does not notice a sidecar that cannot start.
{{ include "usher.testPod" (dict "root" . "suffix" "-test-leader") }}
  containers:
    - name: leader
      {{- include "usher.jobContainer" (dict "root" . "resources" .Values.webhook.resources) | nindent 6 }}
      args:
        - leader
        {{- include "usher.flags" (dict
          "lease-namespace" .Release.Namespace
          "lease-name" (printf "%s-controller" (include "usher.fullname" .))
        ) | nindent 8 }}
{{- end }}
