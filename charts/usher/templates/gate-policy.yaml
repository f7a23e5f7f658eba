{{- include "usher.resolveValues" . -}}
{{- if eq (include "usher.failClosedBy" .) "pod" }}
{{- $gate := .Values.registration.gate }}
# A webhook's objectSelector sees the eviction call, not the pod. This policy labels the call if the
# pod has responders, and closed.gate.usher.dev selects that label. It works while Usher is down.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
{{ include "usher.metadata" (dict "root" . "suffix" "-gate-closed" "clusterWide" true) }}
spec:
  failurePolicy: Fail
  reinvocationPolicy: Never
  paramKind: {apiVersion: v1, kind: Pod}
  matchConstraints:
    namespaceSelector:
      {{- include "usher.podNamespaces" (dict "root" . "selector" $gate.namespaceSelector "kind" "ValidatingWebhookConfiguration" "suffix" "-gate-closed") | nindent 6 }}
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [pods/eviction]
  matchConditions:
    # Evaluated for every selected pod in the namespace, so the name is compared first.
    - name: running-pod-with-responders
      expression: >-
        params.metadata.name == request.name
        && !has(params.metadata.deletionTimestamp)
        && !(params.status.phase in ["Pending", "Succeeded", "Failed"])
        && (has(params.spec.evictionResponders)
        || params.metadata.?annotations[?"usher.dev/eviction-responders"].orValue("[]").trim() != "[]")
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          has(object.metadata.labels)
          ? [JSONPatch{op: "add", path: "/metadata/labels/usher.dev~1fail-closed", value: "true"}]
          : [JSONPatch{op: "add", path: "/metadata/labels", value: {"usher.dev/fail-closed": "true"}}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
{{ include "usher.metadata" (dict "root" . "suffix" "-gate-closed" "clusterWide" true) }}
spec:
  policyName: {{ include "usher.fullname" . }}-gate-closed
  paramRef:
    selector: {{ toJson $gate.failClosedPodSelector }}
    parameterNotFoundAction: Allow
{{- end }}
