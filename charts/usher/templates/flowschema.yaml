{{- include "usher.resolveValues" . -}}
{{- $settings := .Values.flowSchema }}
{{- if $settings.enabled }}
# Usher's lookups must finish within the webhook timeout.
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
{{ include "usher.metadata" (dict "root" . "clusterWide" true) }}
spec:
  priorityLevelConfiguration: {name: {{ $settings.priorityLevel | quote }}}
  matchingPrecedence: {{ int $settings.matchingPrecedence }}
  distinguisherMethod: {type: ByUser}
  rules:
    - subjects:
        {{- range include "usher.workloads" . | fromYamlArray }}
        - kind: ServiceAccount
          serviceAccount:
            name: {{ include "usher.workloadAccount" (dict "root" $ "suffix" .suffix) | quote }}
            namespace: {{ $.Release.Namespace | quote }}
        {{- end }}
      resourceRules:
        - {apiGroups: ["*"], resources: ["*"], verbs: ["*"], namespaces: ["*"], clusterScope: true}
      nonResourceRules:
        - {nonResourceURLs: ["*"], verbs: ["*"]}
{{- end }}
