- id: usher-validate
  name: usher validate
  description: Judge Evictions, EvictionRequests and the responders that pods declare.
  entry: usher validate --changed
  language: python
  types: [yaml]
  # One start for all files, instead of one for each processor.
  require_serial: true
