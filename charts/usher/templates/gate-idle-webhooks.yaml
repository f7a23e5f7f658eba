{{- /* The webhooks that the values make fail closed, while the gate's mode turns them off.

     They are emptied, and not removed, because `kubectl apply` and a sync without pruning delete
     nothing. Each keeps its entry, which the caBundle injector co-owns. */ -}}
{{- include "usher.resolveValues" . -}}
{{- $gate := .Values.registration.gate }}
{{- $idle := dict }}
{{- if and (eq .Values.gate "off") (eq $gate.failurePolicy "Fail") }}
{{- $_ := set $idle "-gate" "gate.usher.dev" }}
{{- end }}
{{- if and $gate.failClosed (not (include "usher.failClosedBy" .)) }}
{{- $_ := set $idle "-gate-closed" "closed.gate.usher.dev" }}
{{- if include "usher.canFailClosedByPod" . }}
{{- $_ := set $idle "-gate-closed-namespaces" "namespaces.closed.gate.usher.dev" }}
{{- end }}
{{- end }}

{{- range $suffix, $name := $idle }}
---
# Matches no request.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
{{ include "usher.webhookMetadata" (dict "root" $ "suffix" $suffix) }}
webhooks:
  - name: {{ $name }}
    admissionReviewVersions: [v1]
    sideEffects: NoneOnDryRun
    clientConfig:
      {{- include "usher.clientConfig" (dict "root" $ "path" "/gate") | nindent 6 }}
    failurePolicy: Ignore
    rules: []
{{- end }}
