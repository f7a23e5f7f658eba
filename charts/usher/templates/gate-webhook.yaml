{{- /* The webhooks on pods/eviction.

     The mutating webhooks do the work. They have the secret, and label the calls that they admit.
     The validating webhooks call the read-only /gate, because API servers show clients the URL of
     a webhook that fails closed. */ -}}
{{- include "usher.resolveValues" . -}}
{{- if ne .Values.gate "off" }}
{{- $gate := .Values.registration.gate }}

{{- /* If the certificate agent has the secret, it writes the path. The annotation's "false" is
     spelled out, because an apply does not remove another installer's annotation. */}}
{{- $secretPath := printf "/gate/%s" (default "open" $gate.secret) }}
{{- if include "usher.agentHasGateSecret" . }}{{ $secretPath = "" }}{{ end }}
{{- $injection := dict "usher.dev/inject-gate-secret" (toString (empty $secretPath)) }}

{{- $failurePolicy := include "usher.failurePolicy" (dict "root" . "policy" $gate.failurePolicy) }}
{{- if .Values._reroutesOpenGate }}{{ $failurePolicy = "Fail" }}{{ end }}

{{- /* API servers end an eviction after 34 seconds, and one that fails open must pass before that.
     So the second and the last try share one timeout. A last try that fails closed gets every call,
     and needs the whole timeout. Its exempt users wait only for the first two tries. */}}
{{- $timeout := int $gate.timeoutSeconds }}
{{- $retryTimeout := div (add1 $timeout) 2 }}
{{- $lastTimeout := max 1 (sub $timeout $retryTimeout) }}
{{- if eq $failurePolicy "Fail" }}
{{- $retryTimeout = min $retryTimeout (sub 32 $timeout) }}
{{- $lastTimeout = $timeout }}
{{- end }}

{{- /* The controller's evictions pass the gate too, which checks wait again, but never fail closed. */}}
{{- $failClosedConditions := concat
  (default list $gate.matchConditions)
  (include "usher.notByController" . | fromYamlArray)
  (include "usher.notByBreakGlass" . | fromYamlArray)
}}
---
# The first try.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
{{ include "usher.webhookMetadata" (dict "root" . "suffix" "-gate" "annotations" $injection) }}
webhooks:
  - name: start.gate.usher.dev
    admissionReviewVersions: [v1]
    sideEffects: NoneOnDryRun
    matchPolicy: Equivalent
    timeoutSeconds: {{ $timeout }}
    clientConfig:
      {{- include "usher.clientConfig" (dict "root" . "path" $secretPath) | nindent 6 }}
    failurePolicy: Ignore
    namespaceSelector:
      {{- include "usher.podNamespaces" (dict "root" . "selector" $gate.namespaceSelector "kind" "MutatingWebhookConfiguration" "suffix" "-gate") | nindent 6 }}
    {{- with $gate.matchConditions }}
    matchConditions:
      {{- include "usher.gateConditions" . | trim | nindent 6 }}
    {{- end }}
    rules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [pods/eviction]
        scope: Namespaced
---
# Repeats a failed call before the admission policies on evictions can deny it.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
{{ include "usher.webhookMetadata" (dict "root" . "suffix" "-gate-retry" "annotations" $injection) }}
webhooks:
  - name: retry.gate.usher.dev
    admissionReviewVersions: [v1]
    sideEffects: NoneOnDryRun
    matchPolicy: Equivalent
    timeoutSeconds: {{ $retryTimeout }}
    clientConfig:
      {{- include "usher.clientConfig" (dict "root" . "path" $secretPath) | nindent 6 }}
    objectSelector:
      matchExpressions:
        - {key: usher.dev/admitted, operator: DoesNotExist}
    failurePolicy: Ignore
    namespaceSelector:
      {{- include "usher.podNamespaces" (dict "root" . "selector" $gate.namespaceSelector "kind" "MutatingWebhookConfiguration" "suffix" "-gate-retry") | nindent 6 }}
    {{- with $gate.matchConditions }}
    matchConditions:
      {{- include "usher.gateConditions" . | trim | nindent 6 }}
    {{- end }}
    rules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [pods/eviction]
        scope: Namespaced
---
# The last try, and the only gate until an upgrade's new caBundle is written.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
{{ include "usher.webhookMetadata" (dict "root" . "suffix" "-gate") }}
webhooks:
  - name: gate.usher.dev
    admissionReviewVersions: [v1]
    sideEffects: NoneOnDryRun
    matchPolicy: Equivalent
    timeoutSeconds: {{ $lastTimeout }}
    clientConfig:
      {{- include "usher.clientConfig" (dict "root" . "path" "/gate") | nindent 6 }}
    {{- /* Clients can set the label themselves, so a webhook that fails closed does not trust it. */}}
    {{- if eq $failurePolicy "Ignore" }}
    objectSelector:
      matchExpressions:
        - {key: usher.dev/admitted, operator: DoesNotExist}
    {{- end }}
    failurePolicy: {{ $failurePolicy }}
    namespaceSelector:
      {{- include "usher.podNamespaces" (dict "root" . "selector" $gate.namespaceSelector "kind" "ValidatingWebhookConfiguration" "suffix" "-gate") | nindent 6 }}
    {{- with ternary $failClosedConditions $gate.matchConditions (eq $failurePolicy "Fail") }}
    matchConditions:
      {{- include "usher.gateConditions" . | trim | nindent 6 }}
    {{- end }}
    rules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [pods/eviction]
        scope: Namespaced

{{- $failClosedBy := include "usher.failClosedBy" . }}
{{- $labeled := dict "matchLabels" (dict "usher.dev/fail-closed" "true") }}
{{- $labeledNamespaces := merge (deepCopy (default dict $gate.namespaceSelector)) $labeled }}
{{- if eq $failClosedBy "pod" }}
---
# Fails closed in labeled namespaces. Helm creates this one before it changes the next, so a
# cluster upgrade leaves no gap.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
{{ include "usher.webhookMetadata" (dict "root" . "suffix" "-gate-closed-namespaces") }}
webhooks:
  - name: namespaces.closed.gate.usher.dev
    admissionReviewVersions: [v1]
    sideEffects: NoneOnDryRun
    matchPolicy: Equivalent
    timeoutSeconds: {{ $timeout }}
    clientConfig:
      {{- include "usher.clientConfig" (dict "root" . "path" "/gate") | nindent 6 }}
    failurePolicy: Fail
    namespaceSelector:
      {{- include "usher.podNamespaces" (dict "root" . "selector" $labeledNamespaces "kind" "ValidatingWebhookConfiguration" "suffix" "-gate-closed-namespaces") | nindent 6 }}
    {{- with $failClosedConditions }}
    matchConditions:
      {{- include "usher.gateConditions" . | trim | nindent 6 }}
    {{- end }}
    rules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [pods/eviction]
        scope: Namespaced
{{- end }}
{{- if $failClosedBy }}
{{- $namespaces := ternary $gate.namespaceSelector $labeledNamespaces (eq $failClosedBy "pod") }}
---
# Fails closed for the calls that gate-policy.yaml labels or, without it, in labeled namespaces.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
{{ include "usher.webhookMetadata" (dict "root" . "suffix" "-gate-closed") }}
webhooks:
  - name: closed.gate.usher.dev
    admissionReviewVersions: [v1]
    sideEffects: NoneOnDryRun
    matchPolicy: Equivalent
    timeoutSeconds: {{ $timeout }}
    clientConfig:
      {{- include "usher.clientConfig" (dict "root" . "path" "/gate") | nindent 6 }}
    failurePolicy: Fail
    namespaceSelector:
      {{- include "usher.podNamespaces" (dict "root" . "selector" $namespaces "kind" "ValidatingWebhookConfiguration" "suffix" "-gate-closed") | nindent 6 }}
    {{- if eq $failClosedBy "pod" }}
    objectSelector:
      {{- toYaml $labeled | nindent 6 }}
    {{- end }}
    {{- with $failClosedConditions }}
    matchConditions:
      {{- include "usher.gateConditions" . | trim | nindent 6 }}
    {{- end }}
    rules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [pods/eviction]
        scope: Namespaced
{{- end }}
{{- end }}
