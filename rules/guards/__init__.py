"""Guards: rules that Kubernetes does not enforce. Each can be set to deny, warn, audit or off."""
