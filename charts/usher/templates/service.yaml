{{- include "usher.resolveValues" . -}}
apiVersion: v1
kind: Service
{{ include "usher.metadata" (dict "root" . "annotations" .Values.service.annotations) }}
spec:
  type: ClusterIP
  {{- with .Values.service.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  {{- with .Values.service.ipFamilies }}
  ipFamilies:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  selector:
    {{- include "usher.workloadSelector" (dict "root" . "suffix" "") | nindent 4 }}
  ports:
    - name: https
      port: {{ int .Values.service.port }}
      targetPort: https
      protocol: TCP
      appProtocol: https
