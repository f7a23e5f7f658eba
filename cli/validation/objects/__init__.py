"""Judge one manifest, and the objects that it carries."""
