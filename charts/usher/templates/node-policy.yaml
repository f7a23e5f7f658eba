{{- include "usher.resolveValues" . -}}
{{- if .Values.controller.annotateHeldNodes }}
# RBAC cannot limit a patch to annotations. This policy limits Usher to its two, and protects a
# scale-down-disabled that someone else has set.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
{{ include "usher.metadata" (dict "root" . "suffix" "-nodes" "clusterWide" true) }}
spec:
  failurePolicy: Fail
  # Server-side apply compares this field whole, so its defaults are spelled out.
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [nodes]
        scope: Cluster
  matchConditions:
    - name: by-usher
      expression: {{ printf "request.userInfo.username == %s" (include "usher.controllerUser" . | toJson) | quote }}
  variables:
    - name: before
      expression: oldObject.metadata.?annotations.orValue({})
    - name: after
      expression: object.metadata.?annotations.orValue({})
    - name: disabled
      expression: '"cluster-autoscaler.kubernetes.io/scale-down-disabled"'
    - name: owner
      expression: '"usher.dev/scale-down-disabled"'
  validations:
    - message: Usher may change nothing on a node but its own scale-down-disabled annotations
      reason: Forbidden
      expression: >-
        object.?spec == oldObject.?spec &&
        ["labels", "ownerReferences", "finalizers", "generateName"].all(field,
        dyn(object).metadata[?field] == dyn(oldObject).metadata[?field]) &&
        [variables.before, variables.after].all(annotations, annotations.all(key,
        variables.before[?key] == variables.after[?key] ||
        key in [variables.disabled, variables.owner] &&
        (variables.owner in variables.before || !(variables.disabled in variables.before))))
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
{{ include "usher.metadata" (dict "root" . "suffix" "-nodes" "clusterWide" true) }}
spec:
  policyName: {{ include "usher.fullname" . }}-nodes
  validationActions: [Deny]
{{- end }}
