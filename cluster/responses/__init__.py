"""Reads what an API server answers, and decides what a refusal means."""
