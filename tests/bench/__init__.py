"""The Go webhook that the benchmarks compare with. It shares the Go module of the oracle."""
