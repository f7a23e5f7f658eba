# tests/rules/test_size_limits.py has the large selectors.
- name: a duration of 64 characters
  base: policy
  operation: CREATE
  set:
    spec.wait: {atMost: "0000000000000000000000000000000000000000000000000000000000000060"}
  wanted: []
- name: a duration of 65 characters
  base: policy
  operation: CREATE
  set:
    spec.wait: {atMost: "00000000000000000000000000000000000000000000000000000000000000060"}
  wanted: [{type: TooLong, field: spec.wait.atMost}]
