# The permissions of `usher status`.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: usher-status
rules:
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictions, evictionrequests]
    verbs: [list, watch]
  - {apiGroups: [usher.dev], resources: [evictionholds], verbs: [list, watch]}
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch]
  - apiGroups: [""]
    resources: [nodes] # without this rule, write node/NAME
    verbs: [get]
  - {apiGroups: [""], resources: [resourcequotas], verbs: [list]}
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [list]
  # These rules tell whether a policy will hold a pod on a cordoned node.
  - {apiGroups: [usher.dev], resources: [responderpolicies, clusterresponderpolicies], verbs: [list]}
  - {apiGroups: [""], resources: [namespaces], verbs: [list]}
  # These rules tell whether surge or a further replica can get a pod past its PDB.
  - {apiGroups: [apps], resources: [deployments], verbs: [list]}
  - {apiGroups: [autoscaling], resources: [horizontalpodautoscalers], verbs: [list]}
  - {apiGroups: [""], resources: [persistentvolumes], verbs: [list]}
  - apiGroups: [coordination.k8s.io]
    resources: [leases] # without list, pass --lease unless the Lease has a default location
    verbs: [get, list]
