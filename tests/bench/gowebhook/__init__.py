"""The Go webhook that the benchmarks compare Usher with, and its smoke test."""
