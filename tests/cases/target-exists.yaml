- name: a pod that runs
  base: request
  operation: CREATE
  pods: {web-0: {uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}}
  wanted: []
- name: no such pod
  base: request
  operation: CREATE
  pods: {}
  wanted: [{type: Invalid, field: spec.target.pod.name, enforcement: warn}]
- name: another pod of that name
  base: request
  operation: CREATE
  pods: {web-0: {uid: 0c3f3a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}}
  wanted: [{type: Invalid, field: spec.target.pod.uid, rule: target-pair}]
- name: no pod of that name, but one with that UID
  base: request
  operation: CREATE
  pods: {db-0: {uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}}
  wanted: [{type: Invalid, field: spec.target.pod.name, rule: target-pair}]
- name: a pod that has ended
  base: request
  operation: CREATE
  pods: {web-0: {uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11, is_terminal: true}}
  wanted: [{type: Invalid, field: spec.target.pod.name, enforcement: warn}]
- name: a pod of a PodGroup
  base: request
  operation: CREATE
  pods: {web-0: {uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11, is_grouped: true}}
  wanted: [{type: Invalid, field: spec.target.pod.name, enforcement: warn}]
- name: a mirror pod
  base: request
  operation: CREATE
  pods: {web-0: {uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11, is_mirror: true}}
  wanted: [{type: Invalid, field: spec.target.pod.name, enforcement: warn}]
- name: a pod of a DaemonSet
  base: request
  operation: CREATE
  pods: {web-0: {uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11, is_daemon: true}}
  wanted: [{type: Invalid, field: spec.target.pod.name, enforcement: warn}]
- name: no target at all
  base: request
  operation: CREATE
  unset: [spec.target]
  pods: {}
  wanted: [{type: Invalid, field: spec.target, rule: one-target}]
- name: another pod of that name, which has ended
  base: request
  operation: CREATE
  pods: {web-0: {uid: 0c3f3a5e-5f0c-4b52-9f0c-6f2a1f0e7d11, is_terminal: true}}
  wanted: [{type: Invalid, field: spec.target.pod.uid, rule: target-pair}]
- name: a UID that no pod can have
  base: request
  operation: CREATE
  set: {spec.target.pod.uid: not-a-uuid}
  pods: {}
  wanted: [{type: Invalid, field: spec.target.pod.uid, rule: uuid-format}]
