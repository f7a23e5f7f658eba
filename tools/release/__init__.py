"""Releases: what is published is built, checked and signed, and goes where one is told."""
