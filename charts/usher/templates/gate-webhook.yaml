{{- include "usher.resolveValues" . -}}
{{- $gate := .Values.registration.gate }}
{{- range include "usher.gateWebhooks" . | fromYamlArray }}
{{- $namespaces := include "usher.podNamespaces" (list $ $gate.namespaceSelector .kind .suffix) | fromYaml }}
{{- $label := dict "matchLabels" (dict "usher.dev/fail-closed" "true") }}
{{- $objects := dict }}
{{- if .skipsAdmitted }}
{{- $objects = include "usher.notAdmitted" $ | fromYaml }}
{{- end }}
{{- with .failClosedBy }}
{{- if eq . "pod" }}{{ $objects = $label }}{{ else }}{{ $namespaces = merge $namespaces $label }}{{ end }}
{{- end }}
{{- /* The controller's evictions pass the gate too, which checks wait again, but never fail closed. */}}
{{- $exempt := ternary (list "usher.notByController" "usher.notByBreakGlass") list (eq .failurePolicy "Fail") }}
{{- $at := dict "timeoutSeconds" (default $gate.timeoutSeconds .timeoutSeconds) "objectSelector" $objects }}
{{- /* "false" is spelled out, because an apply does not remove another installer's annotation. */}}
{{- $injection := dict "usher.dev/inject-gate-secret" (toString (empty .path)) }}
{{- $annotations := ternary $injection dict (eq .kind "Mutating") }}
---
{{ include "usher.configuration" (list $ .kind .suffix $annotations) }}
webhooks:
  - name: {{ .name }}
    {{- include "usher.webhook" (dict "root" $ "at" $at "path" .path "sideEffects" "NoneOnDryRun") | nindent 4 }}
    failurePolicy: {{ .failurePolicy }}
    namespaceSelector:
      {{- toYaml $namespaces | nindent 6 }}
    {{- with include "usher.gateConditions" (prepend $exempt $) | trim }}
    matchConditions:
      {{- . | nindent 6 }}
    {{- end }}
    rules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [pods/eviction]
        scope: Namespaced
{{- end }}
