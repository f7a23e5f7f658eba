{{- /* The admission policies that protect pods while the API server cannot call the gate.

     A policy that must not deny is changed, and not removed, because `kubectl apply` and a sync
     without pruning delete nothing. */ -}}
{{- include "usher.resolveValues" . -}}
{{- $gate := .Values.registration.gate }}
{{- $fullname := include "usher.fullname" . }}
{{- $isHolding := eq (include "usher.gate" .) "hold" }}
{{- $hasWaits := gt (include "usher.seconds" .Values.controller.waitLimit | float64) 0.0 }}
{{- $ownCoverage := printf "%s-controller-coverage" $fullname }}

{{- $namespaces := include "usher.podNamespaces" (dict "root" . "selector" $gate.namespaceSelector "kind" "MutatingWebhookConfiguration" "suffix" "-gate") | fromYaml }}
{{- $notOptedOut := dict "key" "usher.dev/fail-closed" "operator" "NotIn" "values" (list "false") }}
{{- $_ := set $namespaces "matchExpressions" (append $namespaces.matchExpressions $notOptedOut) }}

{{- range $kind, $name := include "usher.outagePolicyNames" . | fromYaml }}
{{- $denies := and $isHolding (or (eq $kind "EvictionHold") $gate.coverNamespaces) }}
---
{{- if eq $kind "EvictionHold" }}
# Denies an eviction that the gate has not admitted, if the pod is held.
{{- else }}
# Denies an eviction that the gate has not admitted, in each namespace that a {{ $kind }} covers.
# It cannot see the pod's labels, so all pods are denied.
{{- end }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
{{ include "usher.metadata" (dict "root" $ "name" $name "clusterWide" true "annotations" (dict "usher.dev/denies" (toString $denies))) }}
spec:
  # A starting API server can miss the parameter's CRD for 30 seconds. Ignore then admits every
  # call, and Fail denies every call that the selectors match, whatever the binding's action.
  failurePolicy: {{ ternary "Fail" "Ignore" $denies }}
  # Not a built-in kind: aggregated API servers that may not list one fail /readyz.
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
    {{- if eq $kind "EvictionHold" }}
    - name: holds-this-pod
      expression: >-
        params.spec.pod.name == request.name
        && params.?status.?phase.orValue("") in ["Waiting", "Responding"]
        && object.?deleteOptions.?preconditions.?uid.orValue(params.spec.pod.uid) == params.spec.pod.uid
        && params.metadata.?annotations[?"usher.dev/release"].orValue("") != "true"
    {{- else }}
    - name: protects-pods
      expression: >-
        size(params.spec.?responders.orValue([])) > 0
        {{- if $hasWaits }}
        || has(params.spec.wait)
        {{- end }}
        {{- if eq $kind "ClusterResponderPolicy" }}
        || params.metadata.name == "{{ $ownCoverage }}"
        {{- end }}
    {{- end }}
    {{- if eq $kind "ClusterResponderPolicy" }}
    # Usher's own policy for the surge label is in every namespace, whether or not a pod uses it.
    - name: not-for-the-surge-label
      expression: params.metadata.name != "{{ $fullname }}-controller-surge"
    {{- if not $.Values.controller.enabled }}
    # Only the controller keeps its list of namespaces current.
    - name: not-left-by-the-controller
      expression: params.metadata.name != "{{ $ownCoverage }}"
    {{- end }}
    {{- end }}
    # GKE Autopilot takes these namespaces out of mutating webhooks, so no call there is admitted.
    - name: not-managed-by-gke
      expression: request.namespace != "gke-gmp-system" && !request.namespace.startsWith("gke-managed-")
    # Usher's own checks need to see what the webhooks answer.
    - name: not-a-probe
      expression: '!(request.name == "usher-probe" && request.dryRun)'
    {{- with include "usher.notByBreakGlass" $ | trim }}
    {{- . | nindent 4 }}
    {{- end }}
  variables:
    - name: labels
      expression: namespaceObject.metadata.labels
    {{- if eq $kind "ClusterResponderPolicy" }}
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
    # As match conditions, those of the gate would also fail in namespaces that are not covered.
    {{- range $index, $condition := $gate.matchConditions }}
    - name: gateCondition{{ $index }}
      expression: {{ $condition.expression | quote }}
    {{- end }}
    - name: cause
      expression: >-
        {{- if eq $kind "EvictionHold" }}
        "pod " + request.name + " is still held"
        {{- else if eq $kind "ResponderPolicy" }}
        "ResponderPolicy " + params.metadata.name + " may protect this pod"
        {{- else }}
        params.metadata.name == "{{ $ownCoverage }}"
        ? "a pod in this namespace lists a responder"
        : "ClusterResponderPolicy " + params.metadata.name + " may protect this pod"
        {{- end }}
    - name: labelCommand
      expression: '"kubectl label namespace " + request.namespace + " usher.dev/fail-closed"'
    - name: undo
      expression: >-
        variables.labels[?"usher.dev/fail-closed"].orValue("") == "true" ? "=true --overwrite" : "-"
  validations:
    - expression: >-
        !variables.coversNamespace
        {{- range $index, $_ := $gate.matchConditions }}
        || !variables.gateCondition{{ $index }}
        {{- end }}
      reason: Forbidden
      messageExpression: >-
        variables.cause + ", and Usher did not answer. Run the drain again. If this repeats, run 'usher check'."
        + " To let this namespace's pods go without their policies and responders while Usher does not answer,"
        + " run '" + variables.labelCommand + "=false --overwrite'."
        + " When Usher is back, run '" + variables.labelCommand + variables.undo + "'."
        + " See docs/outages.md#evict-pods-without-usher in Usher's manual."
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
{{ include "usher.metadata" (dict "root" $ "name" $name "clusterWide" true) }}
spec:
  policyName: {{ $name }}
  validationActions: [{{ ternary "Deny" "Audit" $denies }}]
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
{{- end }}
