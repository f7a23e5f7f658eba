"""Reach a cluster, and find out what Usher and Kubernetes' own controller do in it."""
