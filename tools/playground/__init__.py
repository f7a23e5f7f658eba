"""``make playground``: a real local control plane with Usher, and a drain to watch."""
