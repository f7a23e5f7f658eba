"""Predict which nodes fit a replacement, by its hard constraints. No I/O."""
