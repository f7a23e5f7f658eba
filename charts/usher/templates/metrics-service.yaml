{{- include "usher.resolveValues" . -}}
{{- if .Values.metrics.service }}
apiVersion: v1
kind: Service
{{ include "usher.metadata" (dict "root" . "suffix" "-metrics" "labels" (dict "app.kubernetes.io/component" "metrics")) }}
spec:
  type: ClusterIP
  clusterIP: None
  # Metrics of unready pods help with diagnosis.
  publishNotReadyAddresses: true
  selector:
    {{- include "usher.podLabels" . | nindent 4 }}
  ports:
    # Kubernetes before 1.33 cannot resolve named ports of native sidecars. Topology "separate"
    # needs names, because a number would match every pod.
    {{- $isSidecar := eq .Values.topology "sidecar" }}
    {{- range include "usher.healthPorts" . | fromYamlArray }}
    - {name: {{ .name }}, port: {{ .port }}, targetPort: {{ ternary .port .name $isSidecar }}, protocol: TCP}
    {{- end }}
{{- end }}
