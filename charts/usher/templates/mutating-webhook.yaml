{{- include "usher.resolveValues" . -}}
{{- $at := .Values.registration.mutating }}
{{- $pods := .Values.registration.pods }}
{{- if $at.enabled }}
{{ include "usher.configuration" (list . "Mutating" "") }}
webhooks:
  - name: mutate.usher.dev
    {{- include "usher.webhook" (dict "root" . "at" $at "path" "/mutate") | nindent 4 }}
    failurePolicy: {{ include "usher.failurePolicy" (list . $at.failurePolicy) }}
    reinvocationPolicy: IfNeeded
    {{- with $at.namespaceSelector }}
    namespaceSelector:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    {{- if or .Values.controller.enabled $at.matchConditions }}
    matchConditions:
      {{- with include "usher.notByController" . | trim }}
      {{- . | nindent 6 }}
      {{- end }}
      {{- with $at.matchConditions }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
    {{- end }}
    rules:
      - apiGroups: [lifecycle.k8s.io]
        apiVersions: [v1alpha1]
        operations: [CREATE]
        resources: [evictionrequests]
        scope: Namespaced
      - apiGroups: [lifecycle.k8s.io]
        apiVersions: [v1alpha1]
        operations: [UPDATE]
        resources: [evictions/status]
        scope: Namespaced
{{- end }}
{{- if include "usher.registersResponders" . }}
---
{{ include "usher.configuration" (list . "Mutating" "-pods") }}
webhooks:
  - name: pods.mutate.usher.dev
    {{- include "usher.webhook" (dict "root" . "at" (merge (dict "timeoutSeconds" $at.timeoutSeconds) $pods) "path" "/mutate") | nindent 4 }}
    failurePolicy: {{ include "usher.failurePolicy" (list . $pods.failurePolicy) }}
    reinvocationPolicy: IfNeeded
    namespaceSelector:
      {{- include "usher.podNamespaces" (list . $pods.namespaceSelector "Mutating" "-pods") | nindent 6 }}
    {{- with $pods.matchConditions }}
    matchConditions:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    rules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [pods]
        scope: Namespaced
{{- end }}
