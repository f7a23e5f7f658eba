# The permissions of a responder.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: failover-responder, namespace: db}
rules:
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictions]
    verbs: [get, list, watch]
  # Server-side apply needs only patch. `kubectl patch` also needs get, and UpdateStatus in Go update.
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictions/status]
    verbs: [get, patch, update]
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictionresponders]
    resourceNames: [db.acme.io/failover]
    verbs: [respond]
  # For the SDK's undo hooks, which must know whether the pod has stayed.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: failover-responder, namespace: db}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: failover-responder}
subjects:
  - {kind: ServiceAccount, name: operator, namespace: db}
