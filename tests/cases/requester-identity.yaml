- name: a request in one's own name
  base: request
  operation: CREATE
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain], create: [web-0]}
  wanted: []
- name: a request in the name of another
  base: request
  operation: CREATE
  user: jane
  may: {request: [vpa.example.com/*], create: [web-0]}
  wanted: [{type: Forbidden, field: spec.requester}]
- name: a withdrawal by another
  base: request
  subresource: ""
  set: {spec.intent: Withdrawn}
  user: jane
  may: {}
  wanted: [{type: Forbidden, field: spec.requester}]
- name: a withdrawal for a whole domain
  base: request
  subresource: ""
  set: {spec.intent: Withdrawn}
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/*]}
  wanted: []
- name: a label by another
  base: request
  subresource: ""
  set: {metadata.labels: {acme.io/seen: "true"}}
  user: jane
  may: {}
  wanted: []
- name: an owner by another
  base: request
  subresource: ""
  set: &owned
    metadata.ownerReferences:
      - {apiVersion: v1, kind: ConfigMap, name: gone, uid: 00000000-0000-4000-8000-000000000000}
  user: jane
  may: {}
  wanted: [{type: Forbidden, field: spec.requester}]
- name: an owner taken away by another
  base: request
  subresource: ""
  old: {set: *owned}
  unset: [metadata.ownerReferences]
  user: jane
  may: {}
  wanted: [{type: Forbidden, field: spec.requester}]
- name: an owner by the requester
  base: request
  subresource: ""
  set: *owned
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain]}
  wanted: []
- name: an owner that is gone, taken away by the garbage collector
  base: request
  subresource: ""
  old: {set: *owned}
  unset: [metadata.ownerReferences]
  user: system:serviceaccount:kube-system:generic-garbage-collector
  may: {}
  wanted: []
- name: a finalizer by another
  base: request
  subresource: ""
  set: {metadata.finalizers: [acme.io/wait]}
  user: jane
  may: {}
  wanted: [{type: Forbidden, field: spec.requester}]
- name: a finalizer by the requester
  base: request
  subresource: ""
  set: {metadata.finalizers: [acme.io/wait]}
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain]}
  wanted: []
- name: what holds a deleted request lets it go
  base: request
  subresource: ""
  old: &deleted {set: {metadata.deletionTimestamp: "2026-07-01T11:59:00Z", metadata.finalizers: [acme.io/wait]}}
  unset: [metadata.finalizers]
  user: jane
  may: {}
  wanted: []
- name: an owner of a deleted request by another
  base: request
  subresource: ""
  old: *deleted
  set: *owned
  user: jane
  may: {}
  wanted: [{type: Forbidden, field: spec.requester}]
- name: a deleted request withdrawn by another
  base: request
  subresource: ""
  old: *deleted
  set: {spec.intent: Withdrawn}
  user: jane
  may: {}
  wanted: [{type: Forbidden, field: spec.requester}]
- name: a deletion by another
  base: request
  operation: DELETE
  user: jane
  may: {}
  wanted: [{type: Forbidden, field: spec.requester}]
- name: a deletion by the requester
  base: request
  operation: DELETE
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain]}
  wanted: []
- name: a deletion with its namespace
  base: request
  operation: DELETE
  user: system:serviceaccount:kube-system:namespace-controller
  may: {}
  wanted: []
- name: a deletion with its owner
  base: request
  operation: DELETE
  user: system:serviceaccount:kube-system:generic-garbage-collector
  may: {}
  wanted: []
- name: a second deletion of what is being deleted
  base: request
  operation: DELETE
  old: {set: {metadata.deletionTimestamp: "2026-07-01T11:59:00Z", metadata.finalizers: [acme.io/wait]}}
  user: jane
  may: {}
  wanted: []
- name: a deadline by another
  base: request
  subresource: ""
  set: &half_past {"metadata.annotations[usher.dev/deadline]": "2026-07-01T12:30:00Z"}
  user: jane
  may: {}
  wanted: [{type: Forbidden, field: spec.requester}]
- name: a deadline moved by another
  base: request
  subresource: ""
  old: {set: *half_past}
  set: {"metadata.annotations[usher.dev/deadline]": "2026-07-01T18:00:00Z"}
  user: jane
  may: {}
  wanted: [{type: Forbidden, field: spec.requester}]
- name: a deadline removed by another
  base: request
  subresource: ""
  old: {set: *half_past}
  unset: ["metadata.annotations[usher.dev/deadline]"]
  user: jane
  may: {}
  wanted: [{type: Forbidden, field: spec.requester}]
- name: a deadline by the requester
  base: request
  subresource: ""
  set: *half_past
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain]}
  wanted: []
- name: when the gate was called last, by another
  base: request
  subresource: ""
  set: {"metadata.annotations[usher.dev/last-call-time]": "2026-07-01T06:00:00Z"}
  user: jane
  may: {}
  wanted: [{type: Forbidden, field: spec.requester}]
- name: another annotation by another
  base: request
  subresource: ""
  set: {"metadata.annotations[acme.io/seen]": "true"}
  user: jane
  may: {}
  wanted: []
- name: an annotation of a similar domain by another
  base: request
  subresource: ""
  set: {"metadata.annotations[usher.dev.acme.io/seen]": "true"}
  user: jane
  may: {}
  wanted: []
- name: a controller activates a request that asks for a slot
  base: request
  subresource: ""
  old: &waits_for_slot
    set: {spec.intent: Withdrawn, "metadata.annotations[usher.dev/slots]": "true"}
  set: {spec.intent: Eviction}
  user: system:serviceaccount:kube-system:evictionrequest-controller
  may: {create: [web-0]}
  wanted: []
- name: another activates a request that asks for a slot
  base: request
  subresource: ""
  old: *waits_for_slot
  set: {spec.intent: Eviction}
  user: jane
  may: {create: [web-0]}
  wanted: [{type: Forbidden, field: spec.requester}]
- name: a controller makes a request ask for a slot
  base: request
  subresource: ""
  set: {"metadata.annotations[usher.dev/slots]": "true"}
  user: system:serviceaccount:kube-system:evictionrequest-controller
  may: {create: [web-0]}
  wanted: [{type: Forbidden, field: spec.requester}]
- name: a controller creates a request that asks for a slot
  base: request
  operation: CREATE
  set: {"metadata.annotations[usher.dev/slots]": "true"}
  user: system:serviceaccount:kube-system:evictionrequest-controller
  may: {create: [web-0]}
  wanted: [{type: Forbidden, field: spec.requester}]
- name: a withdrawal by the garbage collector
  base: request
  subresource: ""
  set: {spec.intent: Withdrawn}
  user: system:serviceaccount:kube-system:generic-garbage-collector
  may: {}
  wanted: [{type: Forbidden, field: spec.requester}]
- name: a deletion by the controller
  base: request
  operation: DELETE
  user: system:serviceaccount:kube-system:evictionrequest-controller
  may: {}
  wanted: []
- name: a finalizer taken away by another
  base: request
  subresource: ""
  old: {set: {metadata.finalizers: [acme.io/wait]}}
  unset: [metadata.finalizers]
  user: jane
  may: {}
  wanted: [{type: Forbidden, field: spec.requester}]
- name: a deletion of an invalid request by the requester
  base: request
  operation: DELETE
  old: {set: {spec.target.pod.uid: not-a-uuid}}
  user: system:serviceaccount:acme:drainer
  may: {request: [nodes.acme.io/drain]}
  wanted: []
