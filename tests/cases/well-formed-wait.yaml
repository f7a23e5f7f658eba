- name: every condition
  base: policy
  operation: CREATE
  set:
    spec.wait:
      atMost: 4h
      while: {matchLabels: {busy: "true"}}
      minAge: 30m
      windows:
        - {days: [Sat], from: "02:00", for: 3h, timeZone: Europe/Berlin}
        - {from: "23:59", for: 168h}
  wanted: []
- name: a cluster policy that waits until the pod ends
  base: cluster-policy
  operation: CREATE
  set: {spec.wait: {atMost: 1h30m, while: {}}}
  unset: [spec.responders]
  wanted: []
- name: no limit
  base: policy
  operation: CREATE
  set: {spec.wait: {while: {}}}
  wanted: [{type: Required, field: spec.wait.atMost, rule: required-fields}]
- name: invalid durations
  base: cluster-policy
  operation: CREATE
  set: {spec.wait: {atMost: 4 hours, minAge: 99999999999999999999h}}
  wanted:
    - {type: Invalid, field: spec.wait.atMost}
    - {type: Invalid, field: spec.wait.minAge}
- name: an invalid window
  base: policy
  operation: CREATE
  set:
    spec.wait:
      atMost: 4h
      windows: [{days: [Sat, Sonntag], from: "24:00", for: 169h, timeZone: Europe}]
  wanted:
    - {type: NotSupported, field: "spec.wait.windows[0].days[1]"}
    - {type: Invalid, field: "spec.wait.windows[0].from"}
    - {type: Invalid, field: "spec.wait.windows[0].for"}
    - {type: Invalid, field: "spec.wait.windows[0].timeZone"}
- name: an update adds an invalid selector
  base: policy
  subresource: ""
  set: {spec.wait: {atMost: 4h, while: {matchLabels: {busy: not yet}}}}
  wanted: [{type: Invalid, field: "spec.wait.while.matchLabels[busy]"}]
- name: an update keeps a stored invalid duration
  base: policy
  subresource: ""
  old: {set: {spec.wait: {atMost: -1h}}}
  set: {"spec.responders[0].priority": 20000}
  wanted: []
- name: annotations and an endpoint on a named port
  base: policy
  operation: CREATE
  set:
    spec.wait:
      atMost: 30m
      whileAnnotated: true
      until: {httpGet: {port: admin, path: "/safe-to-evict?for=a%20drain"}}
  wanted: []
- name: an endpoint with only a port number
  base: policy
  operation: CREATE
  set: {spec.wait: {atMost: 30m, until: {httpGet: {port: 8080}}}}
  wanted: []
- name: until without an endpoint
  base: policy
  operation: CREATE
  set: {spec.wait: {atMost: 30m, until: {}}}
  wanted: [{type: Required, field: spec.wait.until.httpGet, rule: required-fields}]
- name: a port out of range and a path that names a host
  base: policy
  operation: CREATE
  set: {spec.wait: {atMost: 30m, until: {httpGet: {port: 0, path: //other.example/}}}}
  wanted:
    - {type: Invalid, field: spec.wait.until.httpGet.port}
    - {type: Invalid, field: spec.wait.until.httpGet.path}
- name: a quoted port number and a path without a slash
  base: policy
  operation: CREATE
  set: {spec.wait: {atMost: 30m, until: {httpGet: {port: "8080", path: "@other.example"}}}}
  wanted:
    - {type: Invalid, field: spec.wait.until.httpGet.port}
    - {type: Invalid, field: spec.wait.until.httpGet.path}
