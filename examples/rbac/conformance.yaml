# The permissions of `usher conformance`.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: usher-conformance}
rules:
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictions]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictions/status]
    verbs: [patch]
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictionresponders]
    resourceNames: [conformance.usher.dev/first] # comes first in "turn"
    verbs: [respond]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list]
  - apiGroups: [coordination.k8s.io]
    resources: [leases] # to check that the controller is paused
    verbs: [get, list]
