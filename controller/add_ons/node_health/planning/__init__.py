"""Decides which pods of failed nodes to evict, and when. Pure."""
