"""In-memory API servers and clusters, and other fakes. README.md says which one to use.

They stay separate because each models other failures.
"""
