- name: a request for a pod by its name and UID
  base: request
  operation: CREATE
  pods: &both
    web-0: {uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}
    db-0: {uid: 0c3f3a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}
  wanted: []
- name: an eviction of a pod by its name and UID
  base: eviction-new
  operation: CREATE
  pods: *both
  wanted: []
- name: a request for a pod that is gone
  base: request
  operation: CREATE
  pods: {}
  wanted: [{type: Invalid, field: spec.target.pod.name, rule: target-exists, enforcement: warn}]
- name: an eviction of a pod that is gone
  base: eviction-new
  operation: CREATE
  pods: {}
  wanted: []
- name: a request with the name of one pod and the UID of another
  base: request
  operation: CREATE
  set: {spec.target.pod.uid: 0c3f3a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}
  pods: *both
  wanted: [{type: Invalid, field: spec.target.pod.uid}]
- name: an eviction with the name of one pod and the UID of another
  base: eviction-new
  operation: CREATE
  set: {spec.target.pod.uid: 0c3f3a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}
  pods: *both
  wanted: [{type: Invalid, field: spec.target.pod.uid}]
- name: a request for a pod that was replaced
  base: request
  operation: CREATE
  set: {spec.target.pod.uid: 4f8c2d1e-0b7a-4c39-8e55-3a6d9b1c7f02}
  pods: *both
  wanted: [{type: Invalid, field: spec.target.pod.uid}]
- name: a request with the UID of a pod and a name that no pod has
  base: request
  operation: CREATE
  set: {spec.target.pod.name: ghost}
  pods: *both
  wanted: [{type: Invalid, field: spec.target.pod.name}]
- name: an eviction with the UID of a pod and a name that no pod has
  base: eviction-new
  operation: CREATE
  set: {spec.target.pod.name: ghost}
  pods: *both
  wanted: [{type: Invalid, field: spec.target.pod.name}]
- name: a withdrawn request with the name of one pod and the UID of another
  base: request
  operation: CREATE
  set: {spec.target.pod.uid: 0c3f3a5e-5f0c-4b52-9f0c-6f2a1f0e7d11, spec.intent: Withdrawn}
  pods: *both
  wanted: [{type: Invalid, field: spec.target.pod.uid}]
- name: what is stored may be changed elsewhere
  base: request
  subresource: ""
  old: {set: {spec.target.pod.name: ghost}}
  set: {spec.intent: Withdrawn}
  pods: *both
  wanted: []
- name: a name that no pod can have
  base: eviction-new
  operation: CREATE
  set: {spec.target.pod.name: ..}
  pods: *both
  wanted: [{type: Invalid, field: spec.target.pod.name, rule: long-names}]
- name: no target at all
  base: eviction-new
  operation: CREATE
  unset: [spec.target]
  pods: *both
  wanted: [{type: Invalid, field: spec.target, rule: one-target}]
- name: an eviction of a pod that was replaced, by a controller
  base: eviction-new
  operation: CREATE
  set: {spec.target.pod.uid: 4f8c2d1e-0b7a-4c39-8e55-3a6d9b1c7f02}
  user: system:kube-controller-manager
  pods: *both
  wanted: []
- name: an eviction with the name of one pod and the UID of another, by a controller
  base: eviction-new
  operation: CREATE
  set: {spec.target.pod.uid: 0c3f3a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}
  user: system:kube-controller-manager
  pods: *both
  wanted: [{type: Invalid, field: spec.target.pod.uid}]
- name: a request for a pod that was replaced, by a controller
  base: request
  operation: CREATE
  set: {spec.target.pod.uid: 4f8c2d1e-0b7a-4c39-8e55-3a6d9b1c7f02}
  user: system:kube-controller-manager
  may: {request: [nodes.acme.io/drain], create: [web-0]}
  pods: *both
  wanted: [{type: Invalid, field: spec.target.pod.uid}]
- name: an eviction of a pod that was replaced, by a superuser
  base: eviction-new
  operation: CREATE
  set: {spec.target.pod.uid: 4f8c2d1e-0b7a-4c39-8e55-3a6d9b1c7f02}
  pods: *both
  wanted: [{type: Invalid, field: spec.target.pod.uid}]
