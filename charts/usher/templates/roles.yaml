{{- include "usher.resolveValues" . -}}
{{- if .Values.roles.enabled }}
{{- $name := include "usher.fullname" . }}
{{- $roles := .Values.roles }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "usher.metadata" (dict "root" . "suffix" "-viewer" "labels" $roles.viewer.labels "clusterWide" true) }}
rules:
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictions, evictionrequests]
    verbs: [get, list, watch]
  - apiGroups: [usher.dev]
    resources: [responderpolicies, clusterresponderpolicies, evictionholds]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "usher.metadata" (dict "root" . "suffix" "-drainer" "labels" $roles.drainer.labels "clusterWide" true) }}
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, patch]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [list]
  # A node is drained once the volumes of its evicted pods are detached.
  - apiGroups: [storage.k8s.io]
    resources: [volumeattachments]
    verbs: [list]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get]
  # The preflight predicts whether surge can get a pod past its PDB.
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [list]
  - apiGroups: [autoscaling]
    resources: [horizontalpodautoscalers]
    verbs: [list]
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [list]
  # The preflight predicts whether Usher would deny the pods that their controllers create next.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations]
    verbs: [list]
  - apiGroups: [apps]
    resources: [replicasets, statefulsets]
    verbs: [list]
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [list]
  - apiGroups: [""]
    resources: [replicationcontrollers]
    verbs: [list]
  # The preflight predicts the same hangs as usher check.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    verbs: [list]
  - apiGroups: [""]
    resources: [services, persistentvolumeclaims]
    verbs: [list]
  - apiGroups: [storage.k8s.io]
    resources: [csinodes]
    verbs: [list]
  - apiGroups: [karpenter.sh]
    resources: [nodepools]
    verbs: [list]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [cluster-autoscaler-status]
    verbs: [list]
  # The preflight shows the limits of wait policies.
  - apiGroups: [usher.dev]
    resources: [responderpolicies, clusterresponderpolicies]
    verbs: [list]
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [list]
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictions]
    verbs: [get, list, watch]
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictionrequests]
    verbs: [create, list, patch, watch]
  # To override a hold, and to clear its clock with --withdraw.
  - apiGroups: [usher.dev]
    resources: [evictionholds]
    verbs: [get, list, watch, patch, delete]
  # usher status reports a quota that rejects EvictionHolds.
  - apiGroups: [""]
    resources: [resourcequotas]
    verbs: [list]
  # The identity guards check these two permissions. --withdraw also uses the gate's name.
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictionrequesters]
    resourceNames: [drain.usher.dev/node, gate.usher.dev/eviction]
    verbs: [request]
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
  # To check that a controller is the leader.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [{{ $name }}-controller]
    verbs: [get]
  # To find the controller in any namespace, and to tell its Lease from a leftover one.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "usher.metadata" (dict "root" . "suffix" "-checker" "labels" $roles.checker.labels "clusterWide" true) }}
rules:
  - apiGroups: [""]
    resources: [pods, namespaces, resourcequotas, persistentvolumes, services, replicationcontrollers]
    verbs: [list]
  # To tell whether a replacement can mount its volumes.
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [list]
  - apiGroups: [storage.k8s.io]
    resources: [csinodes]
    verbs: [list]
  - apiGroups: [apps]
    resources: [deployments, replicasets, statefulsets]
    verbs: [list]
  - apiGroups: [batch]
    resources: [jobs, cronjobs]
    verbs: [list]
  - apiGroups: [argoproj.io]
    resources: [rollouts]
    verbs: [list]
  - apiGroups: [autoscaling]
    resources: [horizontalpodautoscalers]
    verbs: [list]
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [list]
  - apiGroups: [usher.dev]
    resources: [responderpolicies, clusterresponderpolicies, evictionholds]
    verbs: [list]
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictions]
    verbs: [get, list]
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictionrequests]
    verbs: [list]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [{{ $name }}-controller]
    verbs: [get]
  # To find the controller in any namespace, and to tell its Lease from a leftover one.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [list]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations, validatingwebhookconfigurations]
    verbs: [list]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list]
  # To tell whether Karpenter or cluster-autoscaler can add a node.
  - apiGroups: [karpenter.sh]
    resources: [nodepools]
    verbs: [list]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [cluster-autoscaler-status]
    verbs: [list]
  # A dry run for a pod that does not exist tests the gate.
  - apiGroups: [""]
    resources: [pods/eviction]
    resourceNames: [usher-probe]
    verbs: [create]
  # To compare the admission policies on evictions with the gate.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingadmissionpolicies, validatingadmissionpolicybindings]
    resourceNames: [{{ include "usher.outagePolicyNames" . | fromYaml | values | sortAlpha | join ", " }}]
    verbs: [get]
  # To tell a running surge from one whose record was lost.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [{{ $name }}-controller-surge]
    verbs: [get]
  {{- include "usher.patchLimitRules" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "usher.metadata" (dict "root" . "suffix" "-pauser" "labels" $roles.pauser.labels "clusterWide" true) }}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [{{ $name }}-controller]
    verbs: [get, patch]
  # To find the controller in any namespace, and to tell its Lease from a leftover one.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "usher.metadata" (dict "root" . "suffix" "-policy-editor" "labels" $roles.policyEditor.labels "clusterWide" true) }}
rules:
  - apiGroups: [usher.dev]
    resources: [responderpolicies]
    verbs: [get, list, watch, create, update, patch, delete, deletecollection]
{{- range $suffix, $names := merge (dict "" list) $roles.responder.names }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "usher.metadata" (dict "root" $ "suffix" (list "" "responder" $suffix | compact | join "-" | printf "-%s") "labels" $roles.responder.labels "clusterWide" true) }}
rules:
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictions]
    verbs: [get, list, watch]
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictions/status]
    verbs: [patch]
  # For undo hooks, which must know whether the pod has stayed.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get]
  {{- with $names }}
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictionresponders]
    resourceNames:
      {{- toYaml . | nindent 6 }}
    verbs: [respond]
  {{- end }}
{{- end }}
{{- range $suffix, $names := merge (dict "" list) $roles.requester.names }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "usher.metadata" (dict "root" $ "suffix" (list "" "requester" $suffix | compact | join "-" | printf "-%s") "labels" $roles.requester.labels "clusterWide" true) }}
rules:
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictionrequests]
    verbs: [create, get, list, watch, update, patch, delete]
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
  {{- with $names }}
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictionrequesters]
    resourceNames:
      {{- toYaml . | nindent 6 }}
    verbs: [request]
  {{- end }}
{{- end }}
{{- end }}
