"""``usher status``: what each eviction waits for, and who leads. ``usher drain`` shares it."""
