{{- include "usher.resolveValues" . -}}
{{- if .Values.networkPolicy.enabled }}
{{- $settings := .Values.networkPolicy }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "usher.metadata" (dict "root" .) }}
spec:
  podSelector:
    matchLabels:
      {{- include "usher.podLabels" . | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    # API servers. Some network plugins cannot resolve named ports of sidecars, so ports are numbers.
    - ports:
        - {port: {{ int .Values.webhook.port }}, protocol: TCP}
        # After a change of webhook.port, old pods still serve on the old number.
        - {port: https, protocol: TCP}
      {{- with $settings.webhookFrom }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    # Prometheus. Kubelet probes come from the node and are always allowed.
    - ports:
        {{- range include "usher.healthPorts" . | fromYamlArray }}
        - {port: {{ .port }}, protocol: TCP}
        {{- end }}
      {{- with $settings.metricsFrom }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
  egress:
    {{- include "usher.commonEgress" . | nindent 4 }}
    {{- if and .Values.controller.enabled .Values.controller.waitProbes }}
    # The controller asks held pods whether they may be evicted, on any port that they declare.
    - to:
        - namespaceSelector: {}
      ports:
        - {protocol: TCP}
    {{- end }}
---
# The pods of `helm test` and of the reports. They listen on no port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "usher.metadata" (dict "root" . "suffix" "-jobs") }}
spec:
  podSelector:
    matchExpressions:
      - key: app.kubernetes.io/name
        operator: In
        values: [{{ include "usher.fullname" . }}-test, {{ include "usher.fullname" . }}-reports]
  policyTypes: [Egress]
  egress:
    {{- include "usher.commonEgress" . | nindent 4 }}
{{- end }}
