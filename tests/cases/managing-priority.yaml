- name: the controller of the pod with 10000
  base: pod-native
  operation: CREATE
  set: {metadata.ownerReferences: [{apiVersion: db.acme.io/v1, kind: Database, name: main, uid: u-1, controller: true}]}
  wanted: []
- name: the controller of the pod with 20000
  base: pod-native
  operation: CREATE
  set:
    metadata.ownerReferences: [{apiVersion: db.acme.io/v1, kind: Database, name: main, uid: u-1, controller: true}]
    "spec.evictionResponders[0].priority": 20000
  wanted: [{type: Invalid, field: "spec.evictionResponders[0].priority", enforcement: warn}]
- name: an owner that is not the controller
  base: pod-native
  operation: CREATE
  set:
    metadata.ownerReferences: [{apiVersion: mesh.example.com/v1, kind: Mesh, name: main, uid: u-1}]
  wanted: []
- name: the controller of the pod without a priority
  base: pod-native
  operation: CREATE
  set: {metadata.ownerReferences: [{apiVersion: db.acme.io/v1, kind: Database, name: main, uid: u-1, controller: true}]}
  unset: ["spec.evictionResponders[0].priority"]
  wanted: [{type: Required, field: "spec.evictionResponders[0].priority", rule: required-fields}]
- name: the controller of the pod with 5000, second in the annotation
  base: pod
  operation: CREATE
  set:
    metadata.ownerReferences: [{apiVersion: db.acme.io/v1, kind: Database, name: main, uid: u-1, controller: true}]
    metadata.annotations:
      usher.dev/eviction-responders: '[{"name":"a.io/0","priority":6000},{"name":"db.acme.io/failover","priority":5000}]'
  wanted: [{type: Invalid, field: "metadata.annotations[usher.dev/eviction-responders][1].priority", enforcement: warn}]
