# The permissions of a responder.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: failover-responder, namespace: db}
rules:
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictions]
    verbs: [get, list, watch]
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictions/status]
    verbs: [patch]
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictionresponders]
    resourceNames: [db.acme.io/failover]
    verbs: [respond]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: failover-responder, namespace: db}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: failover-responder}
subjects:
  - {kind: ServiceAccount, name: operator, namespace: db}
