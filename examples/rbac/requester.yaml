# The permissions of a requester.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: node-drainer}
rules:
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictionrequests]
    verbs: [create, get, list, watch, update, patch, delete]
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictionrequesters]
    resourceNames: [nodes.acme.io/drain]
    verbs: [request]
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
  # To read the pod's UID.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get]
  # Optional: to see the responders' progress.
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictions]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: node-drainer}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: node-drainer}
subjects:
  - {kind: ServiceAccount, name: drainer, namespace: ops}
