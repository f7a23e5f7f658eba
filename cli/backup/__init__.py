"""Export EvictionRequests and Evictions from a cluster, and restore the requests."""
