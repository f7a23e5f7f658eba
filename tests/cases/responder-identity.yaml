- name: a heartbeat under one's own name
  base: eviction-active
  set: {"status.responders[0].heartbeatTime": "2026-07-01T12:00:00Z"}
  user: system:serviceaccount:acme:db
  may: {respond: [db.acme.io/failover]}
  wanted: []
- name: a completion for a whole domain
  base: eviction-active
  set: {"status.responders[0].completionTime": "2026-07-01T12:00:00Z"}
  user: system:serviceaccount:acme:db
  may: {respond: [db.acme.io/*]}
  wanted: []
- name: a repeated write that changes nothing
  base: eviction-active
  user: jane
  may: {}
  wanted: []
- name: the completion of somebody else
  base: eviction-active
  set: {"status.responders[0].completionTime": "2026-07-01T12:00:00Z"}
  user: system:serviceaccount:acme:mesh
  may: {respond: [mesh.example.com/drain, acme.io/*]}
  wanted: [{type: Forbidden, field: "status.responders[0]"}]
- name: two entries, one of them another's
  base: eviction-active
  set:
    status.responders[0].heartbeatTime: "2026-07-01T12:00:00Z"
    status.responders[1].message: "ready"
  user: system:serviceaccount:acme:db
  may: {respond: [db.acme.io/failover]}
  wanted:
    - {type: Forbidden, field: "status.responders[1]"}
    - {type: Invalid, field: "status.responders[1]", rule: active-reports}
- name: a controller starts the next one
  base: eviction-active
  old: {set: {"status.responders[0].completionTime": "2026-07-01T11:59:55Z"}}
  set:
    status.targetResponders[0].state: Completed
    status.targetResponders[1].state: Active
    status.responders[1].startTime: "2026-07-01T12:00:00Z"
  user: system:serviceaccount:kube-system:evictionrequest-controller
  may: {}
  wanted: []
- name: a controller initialises all of them
  base: eviction-new
  set:
    status.targetResponders:
      - {name: db.acme.io/failover, priority: 10000, state: Active}
      - {name: imperative-eviction.k8s.io/evictor, priority: 100, state: Inactive}
    status.responders:
      - {name: db.acme.io/failover, startTime: "2026-07-01T12:00:00Z"}
      - {name: imperative-eviction.k8s.io/evictor}
  user: system:kube-controller-manager
  may: {}
  wanted: []
- name: a controller completes a responder
  base: eviction-active
  set: {"status.responders[0].completionTime": "2026-07-01T12:00:00Z"}
  user: system:serviceaccount:kube-system:evictionrequest-controller
  may: {}
  wanted: [{type: Forbidden, field: "status.responders[0]"}]
- name: the default evictor reports
  base: eviction-ended
  old:
    set:
      status.targetResponders[0].state: Active
      status.conditions[0].status: "False"
    unset: ["status.responders[0].completionTime"]
  set: {"status.responders[0].heartbeatTime": "2026-07-01T12:00:00Z"}
  user: system:serviceaccount:kube-system:imperative-eviction-responder-controller
  may: {}
  wanted: []
- name: the default evictor reports for another
  base: eviction-active
  set: {"status.responders[0].heartbeatTime": "2026-07-01T12:00:00Z"}
  user: system:serviceaccount:kube-system:imperative-eviction-responder-controller
  may: {}
  wanted: [{type: Forbidden, field: "status.responders[0]"}]
- name: nobody knows who reports
  base: eviction-active
  set: {"status.responders[0].heartbeatTime": "2026-07-01T12:00:00Z"}
  user: ""
  may: {}
  wanted: [{type: Forbidden, field: "status.responders[0]"}]
- name: a superuser
  base: eviction-active
  set: {"status.responders[0].heartbeatTime": "2026-07-01T12:00:00Z"}
  user: root
  groups: [system:masters]
  may: {}
  wanted: []
- name: a responder completes the default evictor's turn
  base: eviction-ended
  old: &evicting
    set:
      status.targetResponders[0].state: Active
      status.conditions[0].status: "False"
    unset: ["status.responders[0].completionTime"]
  set: {"status.responders[0].completionTime": "2026-07-01T12:00:00Z"}
  user: system:serviceaccount:acme:db
  may: {respond: [db.acme.io/failover]}
  wanted: [{type: Forbidden, field: "status.responders[0]"}]
- name: a user with permission for the default evictor's name
  base: eviction-ended
  old: *evicting
  set: {"status.responders[0].completionTime": "2026-07-01T12:00:00Z"}
  user: jane
  may: {respond: [imperative-eviction.k8s.io/evictor]}
  wanted: []
- name: a responder starts another
  base: eviction-active
  old: {unset: ["status.responders[0].startTime"]}
  set: {"status.responders[0].startTime": "2026-07-01T12:00:00Z"}
  user: system:serviceaccount:acme:mesh
  may: {respond: [mesh.example.com/drain]}
  wanted: [{type: Forbidden, field: "status.responders[0]"}]
- name: a controller starts the next one and writes its message
  base: eviction-active
  old: {set: {"status.responders[0].completionTime": "2026-07-01T11:59:55Z"}}
  set:
    status.targetResponders[0].state: Completed
    status.targetResponders[1].state: Active
    status.responders[1].startTime: "2026-07-01T12:00:00Z"
    status.responders[1].message: drained
  user: system:serviceaccount:kube-system:evictionrequest-controller
  may: {}
  wanted: [{type: Forbidden, field: "status.responders[1]"}]
- name: an entry behind one that is unchanged
  base: eviction-second
  set: {"status.responders[1].completionTime": "2026-07-01T12:00:00Z"}
  user: system:serviceaccount:acme:db
  may: {respond: [db.acme.io/failover]}
  wanted: [{type: Forbidden, field: "status.responders[1]"}]
- name: two entries, the first of them another's
  base: eviction-active
  set:
    status.responders[0].heartbeatTime: "2026-07-01T12:00:00Z"
    status.responders[1].message: "ready"
  user: system:serviceaccount:acme:mesh
  may: {respond: [mesh.example.com/drain]}
  wanted:
    - {type: Forbidden, field: "status.responders[0]"}
    - {type: Invalid, field: "status.responders[1]", rule: active-reports}
