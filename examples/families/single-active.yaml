# Invalid on purpose: only one responder may be Active.
apiVersion: lifecycle.k8s.io/v1alpha1
kind: Eviction
metadata: {name: pod-1-db-0, namespace: db}
spec:
  target: {pod: {name: db-0, uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}}
status:
  targetResponders:
    - {name: db.acme.io/failover, priority: 10000, state: Active}
    - {name: db.acme.io/backup, priority: 9000, state: Active}
  responders:
    - {name: db.acme.io/failover, startTime: "2026-07-01T12:00:00Z"}
    - {name: db.acme.io/backup, startTime: "2026-07-01T12:00:00Z"}
