- name: Unknown before the end
  base: eviction-active
  set: {"status.conditions[0].status": Unknown}
  wanted: []
- name: Unknown after the end
  base: eviction-ended
  set: {"status.conditions[0].status": Unknown}
  wanted: [{type: Invalid, field: "status.conditions[0].status"}]
- name: Unknown after a failure
  base: eviction-ended
  old: {set: {"status.conditions[0].status": "False", "status.conditions[1].status": "True"}}
  set: {"status.conditions[1].status": Unknown}
  wanted: [{type: Invalid, field: "status.conditions[1].status"}]
- name: Unknown after True in a condition that is not final
  base: eviction-active
  old:
    set:
      status.conditions[2]:
        {type: acme.io/Paused, status: "True", reason: Maintenance, message: "", lastTransitionTime: "2026-07-01T11:59:40Z"}
  set: {"status.conditions[2].status": Unknown}
  wanted: []
