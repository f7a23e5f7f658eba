{{- include "usher.resolveValues" . -}}
{{- $name := printf "%s-holds" (include "usher.fullname" .) }}
# RBAC cannot limit a patch to annotations. This policy keeps users who may override a hold, and
# the administrators of a namespace, from setting its phase or its clocks.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
{{ include "usher.metadata" (dict "root" . "name" $name "clusterWide" true) }}
spec:
  failurePolicy: Fail
  # Server-side apply compares this field whole, so its defaults are spelled out.
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [usher.dev]
        apiVersions: [v1alpha1]
        operations: [CREATE, UPDATE]
        resources: [evictionholds]
        scope: Namespaced
  validations:
    - message: only Usher writes an EvictionHold; to let the pod go despite its policies and responders, annotate it usher.dev/release=true
      reason: Forbidden
      expression: >-
        (oldObject != null && object.spec == oldObject.spec && object.?status == oldObject.?status)
        || authorizer.group("usher.dev").resource("evictionholds").check("create").allowed()
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
{{ include "usher.metadata" (dict "root" . "name" $name "clusterWide" true) }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
