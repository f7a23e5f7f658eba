{{- include "usher.resolveValues" . -}}
{{- $name := printf "%s-test" (include "usher.fullname" .) }}
{{- /* serviceAccount.name replaces only the accounts of the Deployments. */}}
{{- if or .Values.serviceAccount.create .Values.rbac.create }}
# The account of `helm test`. It cannot evict a real pod.
apiVersion: v1
kind: ServiceAccount
{{ include "usher.metadata" (dict "root" . "suffix" "-test" "annotations" .Values.serviceAccount.annotations) }}
automountServiceAccountToken: false
{{- end }}
{{- if .Values.rbac.create }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "usher.metadata" (dict "root" . "suffix" "-test" "clusterWide" true) }}
rules:
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations, mutatingwebhookconfigurations]
    verbs: [list]
  {{- if ne .Values.gate "off" }}
  # To compare the admission policies on evictions with the gate.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingadmissionpolicies, validatingadmissionpolicybindings]
    resourceNames: [{{ include "usher.outagePolicyNames" . | fromYaml | values | sortAlpha | join ", " }}]
    verbs: [get]
  # The dry run for a pod that does not exist, in a namespace that is gated.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [list]
  - apiGroups: [""]
    resources: [pods/eviction]
    resourceNames: [usher-probe]
    verbs: [create]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "usher.metadata" (dict "root" . "suffix" "-test") }}
rules:
  # The dry run of a policy.
  - apiGroups: [usher.dev]
    resources: [responderpolicies]
    resourceNames: [usher-probe]
    verbs: [create, patch]
  # To see whether the Service leads to a ready pod.
  - apiGroups: [""]
    resources: [services]
    verbs: [list]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list]
  {{- if .Values.controller.enabled }}
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [{{ include "usher.fullname" . }}-controller]
    verbs: [get]
  {{- end }}
{{- range list "ClusterRole" "Role" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ . }}Binding
{{ include "usher.metadata" (dict "root" $ "suffix" "-test" "clusterWide" (eq . "ClusterRole")) }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ . }}
  name: {{ $name }}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ $.Release.Namespace | quote }}}
{{- end }}
{{- end }}
