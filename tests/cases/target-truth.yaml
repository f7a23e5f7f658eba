- name: the pod is gone
  base: eviction-active
  set: &ended
    status.conditions[0].status: "True"
    status.conditions[0].reason: PodDeleted
    status.targetResponders[0].state: Canceled
  pods: {}
  wanted: []
- name: another pod has its name
  base: eviction-active
  set: *ended
  pods: {web-0: {uid: 0c3f3a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}}
  wanted: []
- name: the pod has come to its end
  base: eviction-active
  set: *ended
  pods: {web-0: {uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11, is_terminal: true}}
  wanted: []
- name: the pod lives
  base: eviction-active
  set: *ended
  pods: {web-0: {uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}}
  wanted: [{type: Forbidden, field: "status.conditions[0].status"}]
- name: a request whose pod lives
  base: request-reported
  set: {"status.conditions[0].status": "True", "status.conditions[0].reason": PodDeleted}
  pods: {web-0: {uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}}
  wanted: [{type: Forbidden, field: "status.conditions[0].status"}]
- name: a failure is no claim about the pod
  base: request-reported
  set: {"status.conditions[1].status": "True", "status.conditions[1].reason": NoFurtherResponder}
  pods: {web-0: {uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}}
  wanted: []
- name: the pod lives, and the eviction has another name for it
  base: eviction-active
  old: {set: {spec.target.pod.name: ghost}}
  set: *ended
  pods: {web-0: {uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}}
  wanted: [{type: Forbidden, field: "status.conditions[0].status"}]
- name: the pod lives, and another one has the name that the eviction has for it
  base: eviction-active
  old: {set: {spec.target.pod.name: db-0}}
  set: *ended
  pods:
    web-0: {uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}
    db-0: {uid: 0c3f3a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}
  wanted: [{type: Forbidden, field: "status.conditions[0].status"}]
- name: a request whose pod lives under another name
  base: request-reported
  old: {set: {spec.target.pod.name: ghost}}
  set: {"status.conditions[0].status": "True", "status.conditions[0].reason": PodDeleted}
  pods: {web-0: {uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}}
  wanted: [{type: Forbidden, field: "status.conditions[0].status"}]
- name: the pod has come to its end under another name
  base: eviction-active
  old: {set: {spec.target.pod.name: ghost}}
  set: *ended
  pods: {web-0: {uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11, is_terminal: true}}
  wanted: []
- name: a stored claim is not checked again
  base: eviction-ended
  set: {"status.conditions[1].message": done}
  pods: {web-0: {uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}}
  wanted: []
- name: the pod lives, and the claim replaces Unknown
  base: request-reported
  old: {set: {"status.conditions[0].status": Unknown}}
  set: {"status.conditions[0].status": "True", "status.conditions[0].reason": PodDeleted}
  pods: {web-0: {uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}}
  wanted: [{type: Forbidden, field: "status.conditions[0].status"}]
- name: the pod lives, and the claim is the first condition ever written
  base: request-reported
  old: {unset: [status.conditions]}
  set:
    status.conditions:
      - {type: TargetEvicted, status: "True", reason: PodDeleted, message: "", lastTransitionTime: "2026-07-01T12:00:00Z"}
  pods: {web-0: {uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}}
  wanted: [{type: Forbidden, field: "status.conditions[0].status"}]
