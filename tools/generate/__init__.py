"""Generators of documentation, chart files and new rules."""
