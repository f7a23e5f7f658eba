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
    matchConditions:
      {{- with include "usher.notByController" . | trim }}
      {{- . | nindent 6 }}
      {{- end }}
      # Other updates of a request, such as withdrawals, must not depend on this webhook.
      - name: not-an-update-with-target-uid
        expression: >-
          request.resource.resource != "evictionrequests" || request.operation != "UPDATE"
          || object.?spec.?target.?pod.?uid.orValue("") == ""
      {{- with $at.matchConditions }}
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
{{- if $pods.enabled }}
---
# Keeps the responders that policies added when a pod's manifest is applied again. Also undoes a
# ServiceAccount's change to a pod's responders, because a denial would stop an operator.
# Always fails open: pods.validate.usher.dev decides those writes next.
{{ include "usher.configuration" (list . "Mutating" "-pod-updates") }}
webhooks:
  - name: pod-updates.mutate.usher.dev
    {{- include "usher.webhook" (dict "root" . "at" (merge (dict "timeoutSeconds" $at.timeoutSeconds) $pods) "path" "/mutate" "sideEffects" "NoneOnDryRun") | nindent 4 }}
    failurePolicy: Ignore
    reinvocationPolicy: IfNeeded
    namespaceSelector:
      {{- include "usher.podNamespaces" (list . $pods.namespaceSelector "Mutating" "-pod-updates") | nindent 6 }}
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
