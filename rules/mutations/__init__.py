"""The mutations, one per module. Each is optional, idempotent and audited."""
