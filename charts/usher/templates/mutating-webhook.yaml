{{- include "usher.resolveValues" . -}}
{{- $mutating := .Values.registration.mutating }}
{{- $pods := .Values.registration.pods }}
{{- if $mutating.enabled }}
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
{{ include "usher.webhookMetadata" (dict "root" .) }}
webhooks:
  - name: mutate.usher.dev
    admissionReviewVersions: [v1]
    sideEffects: None
    matchPolicy: Equivalent
    timeoutSeconds: {{ int $mutating.timeoutSeconds }}
    clientConfig:
      {{- include "usher.clientConfig" (dict "root" . "path" "/mutate") | nindent 6 }}
    failurePolicy: {{ include "usher.failurePolicy" (dict "root" . "policy" $mutating.failurePolicy) }}
    reinvocationPolicy: IfNeeded
    {{- with $mutating.objectSelector }}
    objectSelector:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    {{- with $mutating.namespaceSelector }}
    namespaceSelector:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    matchConditions:
      {{- with include "usher.notByController" . | trim }}
      {{- . | nindent 6 }}
      {{- end }}
      # Other updates of a request, such as withdrawals, must not depend on this webhook.
      - name: not-an-update-with-target-uid
        expression: >-
          request.resource.resource != "evictionrequests" || request.operation != "UPDATE"
          || object.?spec.?target.?pod.?uid.orValue("") == ""
      {{- with $mutating.matchConditions }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
    rules:
      - apiGroups: [lifecycle.k8s.io]
        apiVersions: [v1alpha1]
        operations: [CREATE, UPDATE]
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
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
{{ include "usher.webhookMetadata" (dict "root" . "suffix" "-pods") }}
webhooks:
  - name: pods.mutate.usher.dev
    admissionReviewVersions: [v1]
    sideEffects: None
    matchPolicy: Equivalent
    timeoutSeconds: {{ int $mutating.timeoutSeconds }}
    clientConfig:
      {{- include "usher.clientConfig" (dict "root" . "path" "/mutate") | nindent 6 }}
    failurePolicy: {{ include "usher.failurePolicy" (dict "root" . "policy" $pods.failurePolicy) }}
    reinvocationPolicy: IfNeeded
    {{- with $pods.objectSelector }}
    objectSelector:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    namespaceSelector:
      {{- include "usher.podNamespaces" (dict "root" . "selector" $pods.namespaceSelector "kind" "MutatingWebhookConfiguration" "suffix" "-pods") | nindent 6 }}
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
{{- if $pods.enabled }}
---
# Keeps the responders that policies added when a pod's manifest is applied again. Also undoes a
# ServiceAccount's change to a pod's responders, because a denial would stop an operator.
# Always fails open: pods.validate.usher.dev decides those writes next.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
{{ include "usher.webhookMetadata" (dict "root" . "suffix" "-pod-updates") }}
webhooks:
  - name: pod-updates.mutate.usher.dev
    admissionReviewVersions: [v1]
    sideEffects: NoneOnDryRun
    matchPolicy: Equivalent
    timeoutSeconds: {{ int $mutating.timeoutSeconds }}
    clientConfig:
      {{- include "usher.clientConfig" (dict "root" . "path" "/mutate") | nindent 6 }}
    failurePolicy: Ignore
    reinvocationPolicy: IfNeeded
    {{- with $pods.objectSelector }}
    objectSelector:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    namespaceSelector:
      {{- include "usher.podNamespaces" (dict "root" . "selector" $pods.namespaceSelector "kind" "MutatingWebhookConfiguration" "suffix" "-pod-updates") | nindent 6 }}
    matchConditions:
      # The API server discards the spec of a status update.
      # It matches every user. Renaming it would leave the old condition after a change of installer.
      - name: service-account-changes-responders
        expression: >-
          object.metadata.?annotations[?"usher.dev/eviction-responders"]
          != oldObject.metadata.?annotations[?"usher.dev/eviction-responders"]
          || (request.?subResource.orValue("") == ""
          && object.spec.?evictionResponders != oldObject.spec.?evictionResponders)
      {{- with $pods.matchConditions }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
    rules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [pods, pods/status]
        scope: Namespaced
{{- end }}
