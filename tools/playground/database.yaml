# A StatefulSet whose pod has a responder, and the permissions of that responder.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector:
    matchLabels: {app: db}
  template:
    metadata:
      labels: {app: db}
      annotations:
        usher.dev/eviction-responders: '[{"name": "db.acme.io/failover", "priority": 10000}]'
        test.usher.dev/stop-seconds: "1" # for the fake kubelet
    spec:
      containers: [{name: db, image: db}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: failover}
rules:
  - {apiGroups: [""], resources: [pods], verbs: [get]}
  - {apiGroups: [lifecycle.k8s.io], resources: [evictions], verbs: [get, list, watch]}
  - {apiGroups: [lifecycle.k8s.io], resources: [evictions/status], verbs: [patch]}
  - apiGroups: [lifecycle.k8s.io]
    resources: [evictionresponders]
    resourceNames: [db.acme.io/failover]
    verbs: [respond]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: failover}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: failover}
subjects: [{kind: User, name: responder-a}]
