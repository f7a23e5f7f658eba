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
- name: a renewal by a user who may evict the pod
  base: request
  subresource: ""
  old: {set: {spec.intent: Withdrawn}}
  set: {spec.intent: Eviction}
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain], create: [web-0]}
  wanted: []
- name: a deadline on an active request
  base: request
  subresource: ""
  set: &deadline {"metadata.annotations[usher.dev/deadline]": "2026-07-01T12:30:00Z"}
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain]}
  wanted: []
- name: a deadline on a withdrawn request
  base: request
  subresource: ""
  old: {set: {spec.intent: Withdrawn}}
  set: *deadline
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain]}
  wanted: []
- name: the gate's request becomes a background request, whose pod the controller evicts
  base: request
  subresource: ""
  old: {set: {spec.requester: gate.usher.dev/eviction}}
  set: &background {"metadata.annotations[usher.dev/background]": "true"}
  user: system:serviceaccount:acme:drainer
  may: {request: [gate.usher.dev/eviction]}
  wanted: [{type: Forbidden, field: spec.target.pod}]
- name: a background request by a user who may evict the pod
  base: request
  subresource: ""
  old: {set: {spec.requester: gate.usher.dev/eviction}}
  set: *background
  user: system:serviceaccount:acme:drainer
  may: {request: [gate.usher.dev/eviction], create: [web-0]}
  wanted: []
- name: a withdrawal of a background request
  base: request
  subresource: ""
  old: &in_background
    set: {<<: *background, spec.requester: gate.usher.dev/eviction}
  set: {spec.intent: Withdrawn}
  user: system:serviceaccount:acme:drainer
  may: {request: [gate.usher.dev/eviction]}
  wanted: []
- name: a background request loses its annotation
  base: request
  subresource: ""
  old: *in_background
  unset: [metadata.annotations]
  user: system:serviceaccount:acme:drainer
  may: {request: [gate.usher.dev/eviction]}
  wanted: []
- name: a withdrawal that also queues the request
  base: request
  subresource: ""
  old: {set: {spec.requester: gate.usher.dev/eviction}}
  set: &queued
    spec.intent: Withdrawn
    metadata.annotations[usher.dev/queued-time]: "2026-07-01T11:59:00Z"
  user: system:serviceaccount:acme:drainer
  may: {request: [gate.usher.dev/eviction]}
  wanted: [{type: Forbidden, field: spec.target.pod}]
- name: a request is queued by a user who may evict the pod
  base: request
  subresource: ""
  old: {set: {spec.requester: gate.usher.dev/eviction}}
  set: *queued
  user: system:serviceaccount:acme:drainer
  may: {request: [gate.usher.dev/eviction], create: [web-0]}
  wanted: []
- name: a deadline on a queued request
  base: request
  subresource: ""
  old: &in_queue
    set: {<<: *queued, spec.requester: gate.usher.dev/eviction}
  set: *deadline
  user: system:serviceaccount:acme:drainer
  may: {request: [gate.usher.dev/eviction]}
  wanted: []
- name: a request leaves the queue and stays withdrawn
  base: request
  subresource: ""
  old: *in_queue
  unset: [metadata.annotations]
  user: system:serviceaccount:acme:drainer
  may: {request: [gate.usher.dev/eviction]}
  wanted: []
- name: a queued request is activated
  base: request
  subresource: ""
  old: *in_queue
  set: {spec.intent: Eviction}
  user: system:serviceaccount:acme:drainer
  may: {request: [gate.usher.dev/eviction]}
  wanted: [{type: Forbidden, field: spec.target.pod}]
- name: a queue time on a request that asks for no slot
  base: request
  subresource: ""
  set: *queued
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain]}
  wanted: []
- name: a request with a queue time asks for a slot
  base: request
  subresource: ""
  old: {set: *queued}
  set: {"metadata.annotations[usher.dev/slots]": "true"}
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain]}
  wanted: [{type: Forbidden, field: spec.target.pod}]
- name: delete options on an active request
  base: request
  subresource: ""
  set: &no_grace {"metadata.annotations[usher.dev/delete-options]": '{"gracePeriodSeconds": 0}'}
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain]}
  wanted: [{type: Forbidden, field: spec.target.pod}]
- name: delete options on a withdrawn request
  base: request
  subresource: ""
  old: {set: {spec.intent: Withdrawn}}
  set: *no_grace
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain]}
  wanted: []
- name: delete options on a queued request
  base: request
  subresource: ""
  old: *in_queue
  set: *no_grace
  user: system:serviceaccount:acme:drainer
  may: {request: [gate.usher.dev/eviction]}
  wanted: [{type: Forbidden, field: spec.target.pod}]
- name: delete options on a request that leaves the queue
  base: request
  subresource: ""
  old: *in_queue
  set: *no_grace
  unset: ["metadata.annotations[usher.dev/queued-time]"]
  user: system:serviceaccount:acme:drainer
  may: {request: [gate.usher.dev/eviction]}
  wanted: []
