"""``usher check``: what protects each workload, and whether a drain will finish."""
