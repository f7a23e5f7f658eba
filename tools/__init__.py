"""Development tools: benchmarks, generators, test binaries, the playground and releases."""
