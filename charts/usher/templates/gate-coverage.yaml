{{- include "usher.resolveValues" . -}}
{{- if ne .Values.gate "off" }}
{{- $gate := .Values.registration.gate }}
{{- $isHolding := eq (include "usher.gate" .) "hold" }}
{{- $hasWaits := gt (include "usher.seconds" .Values.controller.waitLimit | float64) 0.0 }}

{{- $namespaces := include "usher.podNamespaces" (dict "root" . "selector" $gate.namespaceSelector "kind" "MutatingWebhookConfiguration" "suffix" "-gate") | fromYaml }}
{{- $notOptedOut := dict "key" "usher.dev/fail-closed" "operator" "NotIn" "values" (list "false") }}
{{- $_ := set $namespaces "matchExpressions" (append $namespaces.matchExpressions $notOptedOut) }}

{{- /* Ignore lets evictions pass while the API server does not know the CRD. But it would also admit
     a call for which a match condition of the gate fails, and which therefore skips the gate. */}}
{{- $failurePolicy := ternary "Fail" "Ignore" (and $isHolding (not (empty $gate.matchConditions))) }}

{{- range $kind, $suffix := dict "ResponderPolicy" "-gate-policies" "ClusterResponderPolicy" "-gate-cluster-policies" }}
{{- $name := print (include "usher.fullname" $) $suffix }}
---
# Denies an eviction that the gate has not admitted, in each namespace that a {{ $kind }} covers.
# The API server evaluates this itself. It cannot see the pod's labels, so all pods are denied.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
{{ include "usher.metadata" (dict "root" $ "name" $name "clusterWide" true) }}
spec:
  failurePolicy: {{ $failurePolicy }}
  paramKind: {apiVersion: usher.dev/v1alpha1, kind: {{ $kind }}}
  # Server-side apply compares this field whole, so its defaults are spelled out.
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector:
      {{- toYaml $namespaces | nindent 6 }}
    objectSelector:
      matchExpressions:
        - {key: usher.dev/admitted, operator: DoesNotExist}
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [pods/eviction]
        scope: Namespaced
  matchConditions:
    - name: protects-pods
      expression: >-
        size(params.spec.?responders.orValue([])) > 0
        {{- if $hasWaits }}
        || has(params.spec.wait)
        {{- end }}
    {{- if eq $kind "ClusterResponderPolicy" }}
    # Usher's own policy for the surge label is in every namespace, whether or not a pod uses it.
    - name: not-for-the-surge-label
      expression: params.metadata.name != "{{ include "usher.fullname" $ }}-controller-surge"
    {{- end }}
    # Usher's own checks need to see what the webhooks answer.
    - name: not-a-probe
      expression: '!(request.name == "usher-probe" && request.dryRun)'
    {{- with include "usher.notByBreakGlass" $ | trim }}
    {{- . | nindent 4 }}
    {{- end }}
  variables:
    {{- if eq $kind "ClusterResponderPolicy" }}
    - name: labels
      expression: namespaceObject.metadata.labels
    - name: coversNamespace
      expression: >-
        params.spec.?namespaceSelector.?matchLabels.orValue({}).all(key,
        key in variables.labels && variables.labels[key] == params.spec.namespaceSelector.matchLabels[key])
        && params.spec.?namespaceSelector.?matchExpressions.orValue([]).all(each,
        each.operator in ["Exists", "DoesNotExist"]
        ? (each.key in variables.labels) == (each.operator == "Exists")
        : (each.key in variables.labels && variables.labels[each.key] in each.?values.orValue([]))
        == (each.operator == "In"))
    {{- else }}
    - name: coversNamespace
      expression: "true"
    {{- end }}
    {{- range $index, $condition := $gate.matchConditions }}
    - name: gateCondition{{ $index }}
      expression: {{ $condition.expression | quote }}
    {{- end }}
  validations:
    - expression: >-
        !variables.coversNamespace
        {{- range $index, $_ := $gate.matchConditions }}
        || !variables.gateCondition{{ $index }}
        {{- end }}
      reason: Forbidden
      messageExpression: >-
        "{{ $kind }} " + params.metadata.name + " may protect this pod, and Usher did not answer."
        + " Run the drain again. If this repeats, run 'usher check'."
        + " To let this namespace's pods go without their policies and responders while Usher does not answer:"
        + " kubectl label namespace " + request.namespace + " usher.dev/fail-closed=false --overwrite"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
{{ include "usher.metadata" (dict "root" $ "name" $name "clusterWide" true) }}
spec:
  policyName: {{ $name }}
  # Changed, not removed, when the gate only warns: `kubectl apply` deletes nothing.
  validationActions: [{{ ternary "Deny" "Audit" $isHolding }}]
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
{{- end }}
{{- end }}
