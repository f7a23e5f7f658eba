# The permissions of `usher nodes`. The rules for Leases and PDBs are optional.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: usher-nodes
rules:
  - apiGroups: [""]
    resources: [nodes, pods]
    verbs: [list]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [list]
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictionrequests]
    verbs: [list]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: usher-nodes
  namespace: usher-system
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [usher-controller]
    verbs: [get]
