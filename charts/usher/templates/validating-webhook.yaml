{{- include "usher.resolveValues" . -}}
{{- $validating := .Values.registration.validating }}
{{- $withdrawals := .Values.registration.withdrawals }}
{{- $pods := .Values.registration.pods }}
{{- /* Read by usher check and usher drain, and by people for --config. */}}
{{- $annotations := dict "usher.dev/admission-settings" (include "usher.admissionSettingsFile" .) }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
{{ include "usher.webhookMetadata" (dict "root" . "annotations" $annotations) }}
webhooks:
  - name: validate.usher.dev
    admissionReviewVersions: [v1]
    sideEffects: NoneOnDryRun
    matchPolicy: Equivalent
    timeoutSeconds: {{ int $validating.timeoutSeconds }}
    clientConfig:
      {{- include "usher.clientConfig" (dict "root" . "path" "/validate") | nindent 6 }}
    failurePolicy: {{ include "usher.failurePolicy" (dict "root" . "policy" $validating.failurePolicy) }}
    {{- with $validating.objectSelector }}
    objectSelector:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    {{- with $validating.namespaceSelector }}
    namespaceSelector:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    matchConditions:
      {{- with include "usher.notByController" . | trim }}
      {{- . | nindent 6 }}
      {{- end }}
      {{- include "usher.notByCollectors" . | nindent 6 }}
      # Withdrawals have their own webhook, below.
      - name: not-a-withdrawal
        expression: >-
          request.resource.resource != "evictionrequests" || request.operation != "UPDATE" ||
          !{{ include "usher.withdraws" . | nindent 10 | trim }}
      {{- with $validating.matchConditions }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
    rules:
      - apiGroups: [lifecycle.k8s.io]
        apiVersions: [v1alpha1]
        operations: [CREATE, UPDATE]
        resources: [evictions, evictionrequests]
        scope: Namespaced
      - apiGroups: [lifecycle.k8s.io]
        apiVersions: [v1alpha1]
        operations: [UPDATE]
        resources: [evictions/status, evictionrequests/status]
        scope: Namespaced
      - apiGroups: [lifecycle.k8s.io]
        apiVersions: [v1alpha1]
        operations: [DELETE]
        resources: [evictions]
        scope: Namespaced
---
# Fails open, so that policies can be applied before Usher is ready.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
{{ include "usher.webhookMetadata" (dict "root" . "suffix" "-policies") }}
webhooks:
  - name: policies.validate.usher.dev
    admissionReviewVersions: [v1]
    sideEffects: None
    matchPolicy: Equivalent
    timeoutSeconds: {{ int $validating.timeoutSeconds }}
    clientConfig:
      {{- include "usher.clientConfig" (dict "root" . "path" "/validate") | nindent 6 }}
    failurePolicy: Ignore
    {{- with include "usher.notByController" . | trim }}
    matchConditions:
      {{- . | nindent 6 }}
    {{- end }}
    rules:
      - apiGroups: [usher.dev]
        apiVersions: [v1alpha1]
        operations: [CREATE, UPDATE]
        resources: [responderpolicies]
        scope: Namespaced
      - apiGroups: [usher.dev]
        apiVersions: [v1alpha1]
        operations: [CREATE, UPDATE]
        resources: [clusterresponderpolicies]
        scope: Cluster
---
# Has its own failurePolicy, so that evictions can be withdrawn while Usher is unavailable.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
{{ include "usher.webhookMetadata" (dict "root" . "suffix" "-withdrawals") }}
webhooks:
  - name: withdrawals.validate.usher.dev
    admissionReviewVersions: [v1]
    sideEffects: None
    matchPolicy: Equivalent
    timeoutSeconds: {{ int $validating.timeoutSeconds }}
    clientConfig:
      {{- include "usher.clientConfig" (dict "root" . "path" "/validate") | nindent 6 }}
    failurePolicy: {{ include "usher.failurePolicy" (dict "root" . "policy" $withdrawals.failurePolicy) }}
    {{- with $validating.objectSelector }}
    objectSelector:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    {{- with $validating.namespaceSelector }}
    namespaceSelector:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    matchConditions:
      {{- with include "usher.notByController" . | trim }}
      {{- . | nindent 6 }}
      {{- end }}
      {{- include "usher.notByCollectors" . | nindent 6 }}
      - name: a-withdrawal
        expression: >-
          request.operation == "DELETE" ||
          {{ include "usher.withdraws" . | nindent 10 | trim }}
      {{- with $validating.matchConditions }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
    rules:
      - apiGroups: [lifecycle.k8s.io]
        apiVersions: [v1alpha1]
        operations: [UPDATE, DELETE]
        resources: [evictionrequests]
        scope: Namespaced
{{- if $pods.enabled }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
{{ include "usher.webhookMetadata" (dict "root" . "suffix" "-pods") }}
webhooks:
  - name: pods.validate.usher.dev
    admissionReviewVersions: [v1]
    sideEffects: None
    matchPolicy: Equivalent
    timeoutSeconds: {{ int $validating.timeoutSeconds }}
    clientConfig:
      {{- include "usher.clientConfig" (dict "root" . "path" "/validate") | nindent 6 }}
    failurePolicy: {{ include "usher.failurePolicy" (dict "root" . "policy" $pods.failurePolicy) }}
    {{- with $pods.objectSelector }}
    objectSelector:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    namespaceSelector:
      {{- include "usher.podNamespaces" (dict "root" . "selector" $pods.namespaceSelector "kind" "ValidatingWebhookConfiguration" "suffix" "-pods") | nindent 6 }}
    matchConditions:
      # Matches writes that add or change the responders of a pod or pod template, any other change
      # to a pod template that has responders, and Deployments with a misplaced or mistyped surge
      # label. Other writes, such as status updates and scaling, never reach the webhook.
      - name: declares-responders
        expression: >-
          [(request.operation == "CREATE" ? [object, dyn({})] : [object, oldObject]).map(o,
          [optional.of(o), o.?template, o.?spec.?template, o.?spec.?jobTemplate.?spec.?template].map(pod,
          [pod.?metadata.?annotations[?"usher.dev/eviction-responders"], pod.?spec.?evictionResponders]))
          ].exists(declared, declared[0] != declared[1])
          || (request.resource.resource != "pods" && request.operation == "UPDATE"
          && [[object, oldObject].map(o,
          o.?template.or(o.?spec.?template).or(o.?spec.?jobTemplate.?spec.?template).orValue({}))
          ].exists(pod, (pod[0].?metadata.?annotations[?"usher.dev/eviction-responders"].hasValue()
          || pod[0].?spec.?evictionResponders.hasValue()) && pod[0] != pod[1]))
          || (request.resource.resource == "deployments"
          && object.metadata.?labels[?"usher.dev/surge"].hasValue()
          && !object.spec.template.metadata.?labels[?"usher.dev/surge"].hasValue())
          || (request.resource.resource == "deployments"
          && !(object.spec.template.metadata.?labels[?"usher.dev/surge"].orValue("true") in ["true", "false"]))
      {{- with $pods.matchConditions }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
    rules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [pods, podtemplates, replicationcontrollers]
        scope: Namespaced
      # A status update can change annotations too.
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [pods/status]
        scope: Namespaced
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [daemonsets, deployments, replicasets, statefulsets]
        scope: Namespaced
      - apiGroups: [batch]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [cronjobs, jobs]
        scope: Namespaced
{{- end }}
