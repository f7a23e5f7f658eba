"""Predict what a drain would do with each pod: its checks, its wait and its order. No I/O."""
