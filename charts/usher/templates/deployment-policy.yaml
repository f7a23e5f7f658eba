{{- include "usher.resolveValues" . -}}
{{- if and .Values.controller.enabled .Values.surge.enabled .Values.surge.releaseReplicas }}
# RBAC cannot limit a patch to one field, and whoever changes a Deployment can run code in its
# namespace. This policy limits Usher to managedFields. It does not match deployments/scale.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
{{ include "usher.metadata" (dict "root" . "suffix" "-deployments" "clusterWide" true) }}
spec:
  failurePolicy: Fail
  # Server-side apply compares this field whole, so its defaults are spelled out.
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: ["*"]
        operations: [UPDATE]
        resources: [deployments]
        scope: Namespaced
  matchConditions:
    - name: by-usher
      expression: {{ printf "request.userInfo.username == %s" (include "usher.controllerUser" . | toJson) | quote }}
  validations:
    - message: Usher may change nothing in a Deployment but its managedFields
      reason: Forbidden
      expression: >-
        dyn(object).spec == dyn(oldObject).spec &&
        ["labels", "annotations", "ownerReferences", "finalizers", "generateName"].all(field,
        dyn(object).metadata[?field] == dyn(oldObject).metadata[?field])
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
{{ include "usher.metadata" (dict "root" . "suffix" "-deployments" "clusterWide" true) }}
spec:
  policyName: {{ include "usher.fullname" . }}-deployments
  validationActions: [Deny]
{{- end }}
