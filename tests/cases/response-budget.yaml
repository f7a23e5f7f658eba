- name: two responders
  base: pod-native
  operation: CREATE
  wanted: []
- name: six responders
  base: pod
  operation: CREATE
  set:
    metadata.annotations:
      usher.dev/eviction-responders: '[{"name":"a.io/0","priority":1000},{"name":"a.io/1","priority":1000},{"name":"a.io/2","priority":1000},{"name":"a.io/3","priority":1000},{"name":"a.io/4","priority":1000},{"name":"a.io/5","priority":1000}]'
  wanted: [{type: Forbidden, field: "metadata.annotations[usher.dev/eviction-responders]", enforcement: warn}]
- name: five responders
  base: pod
  operation: CREATE
  set:
    metadata.annotations:
      usher.dev/eviction-responders: '[{"name":"a.io/0","priority":1000},{"name":"a.io/1","priority":1000},{"name":"a.io/2","priority":1000},{"name":"a.io/3","priority":1000},{"name":"a.io/4","priority":1000}]'
  wanted: []
- name: six responders in the field
  base: pod-native
  operation: CREATE
  set:
    spec.evictionResponders[2]: {name: a.io/2, priority: 1000}
    spec.evictionResponders[3]: {name: a.io/3, priority: 1000}
    spec.evictionResponders[4]: {name: a.io/4, priority: 1000}
    spec.evictionResponders[5]: {name: a.io/5, priority: 1000}
  wanted: [{type: Forbidden, field: spec.evictionResponders, enforcement: warn}]
