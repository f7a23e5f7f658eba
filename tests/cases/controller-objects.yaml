- name: an eviction by the controller manager
  base: eviction-new
  operation: CREATE
  user: system:kube-controller-manager
  wanted: []
- name: an eviction by the controller's service account
  base: eviction-new
  operation: CREATE
  user: system:serviceaccount:kube-system:evictionrequest-controller
  wanted: []
- name: an eviction by an editor
  base: eviction-new
  operation: CREATE
  user: jane
  wanted: [{type: Forbidden, field: metadata.name}]
- name: an eviction by the garbage collector
  base: eviction-new
  operation: CREATE
  user: system:serviceaccount:kube-system:generic-garbage-collector
  wanted: [{type: Forbidden, field: metadata.name}]
- name: a name that counts on
  base: eviction-new
  operation: CREATE
  set: {metadata.name: pod-999999999999999999-web-0}
  user: jane
  wanted: [{type: Forbidden, field: metadata.name}]
- name: a deletion by an editor
  base: eviction-active
  operation: DELETE
  user: jane
  wanted: [{type: Forbidden, field: metadata.name}]
- name: a deletion by a responder
  base: eviction-active
  operation: DELETE
  user: system:serviceaccount:acme:db
  may: {respond: [db.acme.io/failover]}
  wanted: [{type: Forbidden, field: metadata.name}]
- name: a deletion by the controller
  base: eviction-active
  operation: DELETE
  user: system:serviceaccount:kube-system:evictionrequest-controller
  wanted: []
- name: a deletion with its namespace
  base: eviction-active
  operation: DELETE
  user: system:serviceaccount:kube-system:namespace-controller
  wanted: []
- name: a deletion with its owners
  base: eviction-active
  operation: DELETE
  user: system:serviceaccount:kube-system:generic-garbage-collector
  wanted: []
- name: a second deletion of what is being deleted
  base: eviction-active
  operation: DELETE
  old: &deleted {set: {metadata.deletionTimestamp: "2026-07-01T11:59:00Z", metadata.finalizers: [acme.io/wait]}}
  user: jane
  wanted: []
- name: an owner by an editor
  base: eviction-active
  subresource: ""
  set: &owned
    metadata.ownerReferences:
      - {apiVersion: v1, kind: ConfigMap, name: gone, uid: 00000000-0000-4000-8000-000000000000}
  user: jane
  wanted: [{type: Forbidden, field: metadata.ownerReferences}]
- name: an owner taken away by an editor
  base: eviction-active
  subresource: ""
  old: {set: *owned}
  unset: [metadata.ownerReferences]
  user: jane
  wanted: [{type: Forbidden, field: metadata.ownerReferences}]
- name: an owner by the controller
  base: eviction-active
  subresource: ""
  set: *owned
  user: system:kube-controller-manager
  wanted: []
- name: an owner that is gone, taken away by the garbage collector
  base: eviction-active
  subresource: ""
  old: {set: *owned}
  unset: [metadata.ownerReferences]
  user: system:serviceaccount:kube-system:generic-garbage-collector
  wanted: []
- name: a finalizer by an editor
  base: eviction-active
  subresource: ""
  set: {metadata.finalizers: [acme.io/wait]}
  user: jane
  wanted: [{type: Forbidden, field: metadata.finalizers}]
- name: a finalizer taken away by an editor
  base: eviction-active
  subresource: ""
  old: {set: {metadata.finalizers: [acme.io/wait]}}
  unset: [metadata.finalizers]
  user: jane
  wanted: [{type: Forbidden, field: metadata.finalizers}]
- name: what holds a deleted eviction lets it go
  base: eviction-active
  subresource: ""
  old: *deleted
  unset: [metadata.finalizers]
  user: jane
  wanted: []
- name: an owner of a deleted eviction by an editor
  base: eviction-active
  subresource: ""
  old: *deleted
  set: *owned
  user: jane
  wanted: [{type: Forbidden, field: metadata.ownerReferences}]
- name: another finalizer in exchange
  base: eviction-active
  subresource: ""
  old: *deleted
  set: {metadata.finalizers: [acme.io/hold]}
  user: jane
  wanted:
    - {type: Forbidden, field: metadata.finalizers}
    - {type: Forbidden, field: metadata.finalizers, rule: object-metadata}
- name: a label by an editor
  base: eviction-active
  subresource: ""
  set: {metadata.labels: {acme.io/seen: "true"}}
  user: jane
  wanted: []
- name: a deletion by a superuser
  base: eviction-active
  operation: DELETE
  user: admin
  groups: [system:masters]
  wanted: []
- name: finalizers in another order
  base: eviction-active
  subresource: ""
  old: {set: {metadata.finalizers: [acme.io/wait, acme.io/hold]}}
  set: {metadata.finalizers: [acme.io/hold, acme.io/wait]}
  user: jane
  wanted: []
- name: one of two finalizers leaves a deleted eviction
  base: eviction-active
  subresource: ""
  old: &deleted_with_two
    set: {metadata.deletionTimestamp: "2026-07-01T11:59:00Z", metadata.finalizers: [acme.io/wait, acme.io/hold]}
  set: {metadata.finalizers: [acme.io/hold]}
  user: jane
  wanted: []
- name: a new finalizer replaces two on a deleted eviction
  base: eviction-active
  subresource: ""
  old: *deleted_with_two
  set: {metadata.finalizers: [acme.io/keep]}
  user: jane
  wanted:
    - {type: Forbidden, field: metadata.finalizers}
    - {type: Forbidden, field: metadata.finalizers, rule: object-metadata}
- name: an owner and a finalizer by an editor
  base: eviction-active
  subresource: ""
  set: {<<: *owned, metadata.finalizers: [acme.io/wait]}
  user: jane
  wanted:
    - {type: Forbidden, field: metadata.ownerReferences}
    - {type: Forbidden, field: metadata.finalizers}
