"""Valid manifests as YAML text, for the commands that read files."""

REQUEST = """\
apiVersion: lifecycle.k8s.io/v1alpha1
kind: EvictionRequest
metadata:
  name: drain-db-0
spec:
  target:
    pod: {name: db-0, uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}
  requester: ops.acme.io/drain
  intent: Eviction
"""
EVICTION = """\
apiVersion: lifecycle.k8s.io/v1alpha1
kind: Eviction
metadata: {name: pod-1-db-0, namespace: shop, generation: 1}
spec:
  target: {pod: {name: db-0, uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}}
status:
  targetResponders:
  - {name: db.acme.io/failover, priority: 10000, state: Active}
  responders:
  - name: db.acme.io/failover
    startTime: 2026-07-01T11:55:00Z
"""
POD = """\
apiVersion: v1
kind: Pod
metadata: {name: db-0}
spec:
  containers: []
  evictionResponders:
  - {name: db.acme.io/failover, priority: 10000}
"""

HEARTBEAT = EVICTION.replace("11:55:00Z", "11:55:00Z\n    heartbeatTime: 2026-07-01T12:00:00Z")

ROLE = """\
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: drainer, namespace: default}
rules:
- {apiGroups: [lifecycle.k8s.io], resources: [evictionrequesters], verbs: [request]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: drainer, namespace: default}
subjects: [{kind: User, name: jane, apiGroup: rbac.authorization.k8s.io}]
roleRef: {kind: Role, name: drainer, apiGroup: rbac.authorization.k8s.io}
"""
