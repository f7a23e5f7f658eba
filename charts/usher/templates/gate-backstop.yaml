{{- include "usher.resolveValues" . -}}
{{- if ne .Values.gate "off" }}
{{- $name := printf "%s-gate" (include "usher.fullname" .) }}
# Keeps a held pod held when the call to the gate fails. The API server evaluates this itself.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
{{ include "usher.metadata" (dict "root" . "name" $name "clusterWide" true) }}
spec:
  # Without the CRD there are no holds, and evictions must pass.
  failurePolicy: Ignore
  # Not a built-in kind: aggregated API servers that may not list one fail /readyz.
  paramKind: {apiVersion: usher.dev/v1alpha1, kind: EvictionHold}
  # Server-side apply compares this field whole, so its defaults are spelled out.
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector:
      {{- include "usher.podNamespaces" (dict "root" . "selector" .Values.registration.gate.namespaceSelector "kind" "MutatingWebhookConfiguration" "suffix" "-gate") | nindent 6 }}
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
    - name: holds-this-pod
      expression: >-
        params.spec.pod.name == request.name
        && params.?status.?phase.orValue("") in ["Waiting", "Responding"]
        && object.?deleteOptions.?preconditions.?uid.orValue(params.spec.pod.uid) == params.spec.pod.uid
        && params.metadata.?annotations[?"usher.dev/release"].orValue("") != "true"
    {{- with .Values.registration.gate.matchConditions }}
    {{- include "usher.gateConditions" . | trim | nindent 4 }}
    {{- end }}
    {{- with include "usher.notByBreakGlass" . | trim }}
    {{- . | nindent 4 }}
    {{- end }}
  validations:
    - expression: "false"
      reason: Forbidden
      messageExpression: >-
        "pod " + request.name + " is still held, and Usher did not answer. Run the drain again."
        + " If this repeats, check that Usher's pods are running."
        + " To override the hold: kubectl annotate evictionhold -n " + request.namespace + " " + params.metadata.name
        + " usher.dev/release=true --overwrite"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
{{ include "usher.metadata" (dict "root" . "name" $name "clusterWide" true) }}
spec:
  policyName: {{ $name }}
  # Changed, not removed, when the gate only warns: `kubectl apply` deletes nothing.
  validationActions: [{{ ternary "Deny" "Audit" (eq (include "usher.gate" .) "hold") }}]
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
{{- end }}
