"""``usher status``: what each eviction is waiting for, and whether a controller is running."""
