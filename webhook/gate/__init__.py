"""The gate: the webhook that delays ``pods/eviction`` until a pod's responders have finished."""
