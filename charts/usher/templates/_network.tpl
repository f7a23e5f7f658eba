{{/* The egress rules that every pod of the chart needs. */}}
{{- define "usher.commonEgress" -}}
{{- $settings := .Values.networkPolicy -}}
# The API server.
- ports:
    {{- range $settings.apiServerPorts }}
    - {port: {{ int . }}, protocol: TCP}
    {{- end }}
  {{- with $settings.apiServerTo }}
  to:
    {{- toYaml . | nindent 4 }}
  {{- end }}
# DNS, because KUBERNETES_SERVICE_HOST may be a name. A resolver on the node matches no selector.
- ports:
    - {port: 53, protocol: UDP}
    - {port: 53, protocol: TCP}
# A policy sees the DNS Service's target port, which differs on OpenShift and Gardener.
- to:
    - namespaceSelector:
        matchExpressions:
          - {key: kubernetes.io/metadata.name, operator: In, values: [openshift-dns, kube-system]}
  ports:
    {{- range list 5353 8053 }}
    - {port: {{ . }}, protocol: UDP}
    - {port: {{ . }}, protocol: TCP}
    {{- end }}
{{- with $settings.extraEgress }}
{{ toYaml . }}
{{- end }}
{{- end -}}
