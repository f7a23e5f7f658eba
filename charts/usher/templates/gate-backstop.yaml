{{- include "usher.resolveValues" . -}}
{{- if ne .Values.gate "off" }}
{{- $name := printf "%s-gate" (include "usher.fullname" .) }}
{{- /* From 1.37, API servers watch EvictionRequests with a shared informer. They stop it with the
     last binding that uses it, and cannot start it again: after a reinstallation or a rollback and
     upgrade, the policy would see no new holds. A binding that matches nothing keeps it running. */}}
{{- $pinsInformer := semverCompare ">=1.37.0-0" .Capabilities.KubeVersion.Version }}
{{- $keep := ternary (dict "helm.sh/resource-policy" "keep" "argocd.argoproj.io/sync-options" "Prune=false,Delete=false") dict (and $pinsInformer .Values.crds.keep) }}
# Keeps a held pod held when the call to the gate fails. The API server evaluates this itself.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
{{ include "usher.metadata" (dict "root" . "name" $name "annotations" $keep "clusterWide" true) }}
spec:
  # Without the CRD there are no holds, and evictions must pass.
  failurePolicy: Ignore
  paramKind: {apiVersion: lifecycle.k8s.io/v1alpha1, kind: EvictionRequest}
  # Server-side apply compares this field whole, so its defaults are spelled out.
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector:
      {{- include "usher.podNamespaces" (list . .Values.registration.gate.namespaceSelector "Mutating" "-gate") | nindent 6 }}
    objectSelector:
      {{- include "usher.notAdmitted" . | nindent 6 }}
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [pods/eviction]
        scope: Namespaced
  matchConditions:
    - name: request-holds-this-pod
      expression: >-
        params.spec.target.pod.name == request.name
        && params.spec.requester == "gate.usher.dev/eviction"
        && object.?deleteOptions.?preconditions.?uid.orValue(params.spec.target.pod.uid) == params.spec.target.pod.uid
        && !params.?status.?conditions.orValue([]).exists(each, each.type == "TargetEvicted" && each.status == "True")
    {{- with include "usher.gateConditions" (list . "usher.notByBreakGlass") | trim }}
    {{- . | nindent 4 }}
    {{- end }}
  validations:
    - expression: "false"
      reason: Forbidden
      messageExpression: >-
        "pod " + request.name + " is still held, and Usher did not answer. Run the drain again."
        + " To override the hold: kubectl delete evictionrequest -n " + request.namespace + " " + params.metadata.name
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
{{ include "usher.metadata" (dict "root" . "name" $name "clusterWide" true) }}
spec:
  policyName: {{ $name }}
  # Changed, not removed, when the gate only warns: `kubectl apply` deletes nothing.
  validationActions: [{{ ternary "Deny" "Audit" (eq (include "usher.gate" .) "hold") }}]
  paramRef:
    selector:
      matchLabels: {usher.dev/held: "true"}
    parameterNotFoundAction: Allow
{{- if $pinsInformer }}
---
# Denies nothing. It keeps the API server's cache of EvictionRequests running.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
{{ include "usher.metadata" (dict "root" . "suffix" "-gate-cache" "annotations" $keep "clusterWide" true) }}
spec:
  policyName: {{ $name }}
  validationActions: [Audit]
  matchResources:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector:
      matchLabels: {usher.dev/admitted: never}
  paramRef: {name: none, parameterNotFoundAction: Allow}
{{- end }}
{{- end }}
