"""The built-in wait responder: delays evictions as a policy's ``spec.wait`` asks."""
