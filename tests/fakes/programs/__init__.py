"""Stand-ins for the other programs of a cluster: autoscalers, operators and proxies."""
