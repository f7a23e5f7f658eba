- name: a start for the active one
  base: eviction-new
  set:
    status.targetResponders:
      - {name: db.acme.io/failover, priority: 10000, state: Active}
      - {name: imperative-eviction.k8s.io/evictor, priority: 100, state: Inactive}
    status.responders:
      - {name: db.acme.io/failover, startTime: "2026-07-01T12:00:00Z"}
      - {name: imperative-eviction.k8s.io/evictor}
  wanted: []
- name: a completion from the start
  base: eviction-new
  set:
    status.targetResponders:
      - {name: imperative-eviction.k8s.io/evictor, priority: 100, state: Active}
    status.responders:
      - {name: imperative-eviction.k8s.io/evictor, startTime: "2026-07-01T12:00:00Z", completionTime: "2026-07-01T12:00:00Z"}
  wanted: [{type: Forbidden, field: "status.responders[0].completionTime"}]
- name: a heartbeat from the start
  base: eviction-new
  set:
    status.targetResponders:
      - {name: imperative-eviction.k8s.io/evictor, priority: 100, state: Active}
    status.responders:
      - {name: imperative-eviction.k8s.io/evictor, startTime: "2026-07-01T12:00:00Z", heartbeatTime: "2026-07-01T12:00:00Z"}
  wanted: [{type: Forbidden, field: "status.responders[0].heartbeatTime"}]
- name: a start for everybody
  base: eviction-new
  set:
    status.targetResponders:
      - {name: db.acme.io/failover, priority: 10000, state: Active}
      - {name: imperative-eviction.k8s.io/evictor, priority: 100, state: Inactive}
    status.responders:
      - {name: db.acme.io/failover, startTime: "2026-07-01T12:00:00Z"}
      - {name: imperative-eviction.k8s.io/evictor, startTime: "2026-07-01T12:00:00Z"}
  wanted:
    - {type: Forbidden, field: "status.responders[1].startTime"}
    - {type: Forbidden, field: "status.targetResponders[1].state", rule: silence-before-handover}
- name: a heartbeat from the start, for the first of two
  base: eviction-new
  set:
    status.targetResponders:
      - {name: db.acme.io/failover, priority: 10000, state: Active}
      - {name: imperative-eviction.k8s.io/evictor, priority: 100, state: Inactive}
    status.responders:
      - {name: db.acme.io/failover, startTime: "2026-07-01T12:00:00Z", heartbeatTime: "2026-07-01T12:00:00Z"}
      - {name: imperative-eviction.k8s.io/evictor}
  wanted: [{type: Forbidden, field: "status.responders[0].heartbeatTime"}]
