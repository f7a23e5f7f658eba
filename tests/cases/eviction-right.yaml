- name: somebody who may evict the pod
  base: request
  operation: CREATE
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain], create: [web-0]}
  wanted: []
- name: somebody who may evict another pod
  base: request
  operation: CREATE
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain], create: [web-1]}
  wanted: [{type: Forbidden, field: spec.target.pod}]
- name: a withdrawn request by somebody who may evict the pod
  base: request
  operation: CREATE
  set: {spec.intent: Withdrawn}
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain], create: [web-0]}
  wanted: []
- name: a withdrawn request by somebody who may not
  base: request
  operation: CREATE
  set: {spec.intent: Withdrawn}
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain]}
  wanted: [{type: Forbidden, field: spec.target.pod}]
- name: the name of a pod that one may evict, and the UID of another
  base: request
  operation: CREATE
  set: {spec.target.pod.uid: 0c3f3a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain], create: [web-0]}
  pods: &both
    web-0: {uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}
    db-0: {uid: 0c3f3a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}
  wanted:
    - {type: Forbidden, field: spec.target.pod}
    - {type: Invalid, field: spec.target.pod.uid, rule: target-pair}
- name: the UID of a pod that one may evict, under another name
  base: request
  operation: CREATE
  set: {spec.target.pod.uid: 0c3f3a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain], create: [db-0]}
  pods: *both
  wanted: [{type: Invalid, field: spec.target.pod.uid, rule: target-pair}]
- name: a withdrawn request made good again that has the name of another pod
  base: request
  subresource: ""
  old: {set: {spec.intent: Withdrawn, spec.target.pod.uid: 0c3f3a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}}
  set: {spec.intent: Eviction}
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain], create: [web-0]}
  pods: *both
  wanted: [{type: Forbidden, field: spec.target.pod}]
- name: a pod that is gone, by somebody who could have evicted it
  base: request
  operation: CREATE
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain], create: [web-0]}
  pods: {}
  wanted: [{type: Invalid, field: spec.target.pod.name, rule: target-exists, enforcement: warn}]
- name: a withdrawn request made good again
  base: request
  subresource: ""
  old: {set: {spec.intent: Withdrawn}}
  set: {spec.intent: Eviction}
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain]}
  wanted: [{type: Forbidden, field: spec.target.pod}]
- name: a withdrawn request of the gate is queued, for the controller to activate
  base: request
  subresource: ""
  old: {set: {spec.intent: Withdrawn, spec.requester: gate.usher.dev/eviction}}
  set: {metadata.annotations: {usher.dev/queued-time: "2026-07-01T12:00:00Z"}}
  user: system:serviceaccount:acme:drainer
  may: {request: [gate.usher.dev/eviction]}
  wanted: [{type: Forbidden, field: spec.target.pod}]
- name: a withdrawal asks for nothing
  base: request
  subresource: ""
  set: {spec.intent: Withdrawn}
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain]}
  wanted: []
- name: no target at all
  base: request
  operation: CREATE
  unset: [spec.target]
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain]}
  wanted: [{type: Invalid, field: spec.target, rule: one-target}]
