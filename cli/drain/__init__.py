"""``usher drain`` and ``usher evict``: check pods, request their eviction, and wait."""
