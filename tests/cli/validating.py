"""Runs ``usher validate``, and summarizes its findings."""
