"""Benchmarks that use the test scenes, and the Go webhook that ``tools.bench`` compares with."""
