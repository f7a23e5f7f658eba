- name: an empty table allows the highest priority
  base: pod-native
  operation: CREATE
  set: {"spec.evictionResponders[0].priority": 100000}
  wanted: []
