"""Record a ``pods/eviction`` call, so that the controller and later calls know of its drain.

- On the gate's EvictionRequest: ``request_plan`` says what to write, and ``request_writer`` does.
- On the pod's EvictionHold: ``drain.hold`` says what to write, and ``hold_writer`` does.

Both writers use ``background``, so that no write delays the gate's answer for long.
"""
