"""What admission restores on a rewritten object, and what it would say about a pod."""
