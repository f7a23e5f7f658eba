{{- include "usher.resolveValues" . -}}
{{- if and .Values.rbac.onlyBundles (eq .Values.certificates.source "own") }}
# RBAC cannot limit a patch to one field, and control of a webhook configuration allows reading and
# changing any object that is written. This policy limits Usher to caBundle, and to the gate's path
# where an annotation asks for it.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
{{ include "usher.metadata" (dict "root" . "suffix" "-only-bundles" "clusterWide" true) }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [admissionregistration.k8s.io]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [validatingwebhookconfigurations, mutatingwebhookconfigurations]
  matchConditions:
    - name: by-usher
      expression: {{ printf "request.userInfo.username in %s" (include "usher.users" . | fromYamlArray | toJson) | quote }}
  variables:
    # dyn(), because the two kinds have different fields.
    - name: before
      expression: dyn(oldObject).?webhooks.orValue([])
    - name: after
      expression: dyn(object).?webhooks.orValue([])
    - name: mayWritePath
      expression: dyn(oldObject).metadata.?annotations[?"usher.dev/inject-gate-secret"].orValue("") == "true"
  validations:
    - message: Usher's accounts may change nothing but caBundle; this is about metadata
      expression: >-
        ["labels", "annotations", "ownerReferences", "finalizers"].all(field,
        dyn(object).metadata[?field] == dyn(oldObject).metadata[?field])
    - message: Usher's accounts may change nothing but caBundle; this is about webhooks
      expression: >-
        variables.after.size() == variables.before.size() &&
        variables.after.all(new, variables.before.exists(old,
        ["name", "rules", "matchConditions", "matchPolicy", "namespaceSelector", "objectSelector",
        "failurePolicy", "reinvocationPolicy", "sideEffects", "timeoutSeconds", "admissionReviewVersions"]
        .all(field, new[?field] == old[?field]) &&
        new.clientConfig[?"url"] == old.clientConfig[?"url"] &&
        ["namespace", "name", "port"].all(field,
        new.clientConfig[?"service"][?field] == old.clientConfig[?"service"][?field]) &&
        (new.clientConfig[?"service"][?"path"] == old.clientConfig[?"service"][?"path"] ||
        variables.mayWritePath && new.failurePolicy == "Ignore" &&
        new.clientConfig[?"service"][?"path"].orValue("").matches("^/gate/[a-z0-9]{32,128}$"))))
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
{{ include "usher.metadata" (dict "root" . "suffix" "-only-bundles" "clusterWide" true) }}
spec:
  policyName: {{ include "usher.fullname" . }}-only-bundles
  validationActions: [Deny]
{{- end }}
