- name: three minutes apart
  base: eviction-active
  old: {set: {"status.responders[0].startTime": "2026-07-01T11:50:00Z", "status.responders[0].heartbeatTime": "2026-07-01T11:57:00Z"}}
  set: {"status.responders[0].heartbeatTime": "2026-07-01T12:00:00Z"}
  wanted: []
- name: five seconds apart
  base: eviction-active
  old: {set: {"status.responders[0].heartbeatTime": "2026-07-01T11:59:55Z"}}
  set: {"status.responders[0].heartbeatTime": "2026-07-01T12:00:00Z"}
  wanted: [{type: Invalid, field: "status.responders[0].heartbeatTime", enforcement: warn}]
- name: 20 seconds apart
  base: eviction-active
  old: {set: {"status.responders[0].heartbeatTime": "2026-07-01T11:59:40Z"}}
  set: {"status.responders[0].heartbeatTime": "2026-07-01T12:00:00Z"}
  wanted: []
- name: 19 seconds apart
  base: eviction-active
  old: {set: {"status.responders[0].heartbeatTime": "2026-07-01T11:59:41Z"}}
  set: {"status.responders[0].heartbeatTime": "2026-07-01T12:00:00Z"}
  wanted: [{type: Invalid, field: "status.responders[0].heartbeatTime", enforcement: warn}]
- name: five seconds apart, by the second responder
  base: eviction-second
  old: {set: {"status.responders[1].heartbeatTime": "2026-07-01T11:59:55Z"}}
  set: {"status.responders[1].heartbeatTime": "2026-07-01T12:00:00Z"}
  wanted: [{type: Invalid, field: "status.responders[1].heartbeatTime", enforcement: warn}]
