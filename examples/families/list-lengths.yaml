# Invalid on purpose: a pod has at most ten responders, and its Eviction one more for the evictor.
apiVersion: lifecycle.k8s.io/v1alpha1
kind: Eviction
metadata: {name: pod-1-db-0, namespace: db}
spec:
  target: {pod: {name: db-0, uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}}
status:
  targetResponders:
    - {name: db.acme.io/failover, priority: 10000, state: Active}
    - {name: db.acme.io/step-1, priority: 9900, state: Inactive}
    - {name: db.acme.io/step-2, priority: 9800, state: Inactive}
    - {name: db.acme.io/step-3, priority: 9700, state: Inactive}
    - {name: db.acme.io/step-4, priority: 9600, state: Inactive}
    - {name: db.acme.io/step-5, priority: 9500, state: Inactive}
    - {name: db.acme.io/step-6, priority: 9400, state: Inactive}
    - {name: db.acme.io/step-7, priority: 9300, state: Inactive}
    - {name: db.acme.io/step-8, priority: 9200, state: Inactive}
    - {name: db.acme.io/step-9, priority: 9100, state: Inactive}
    - {name: db.acme.io/step-10, priority: 9000, state: Inactive}
    - {name: db.acme.io/step-11, priority: 8900, state: Inactive}
  responders:
    - {name: db.acme.io/failover, startTime: "2026-07-01T12:00:00Z"}
    - {name: db.acme.io/step-1}
    - {name: db.acme.io/step-2}
    - {name: db.acme.io/step-3}
    - {name: db.acme.io/step-4}
    - {name: db.acme.io/step-5}
    - {name: db.acme.io/step-6}
    - {name: db.acme.io/step-7}
    - {name: db.acme.io/step-8}
    - {name: db.acme.io/step-9}
    - {name: db.acme.io/step-10}
    - {name: db.acme.io/step-11}
