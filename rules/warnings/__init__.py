"""Warnings about valid policies and workloads, and the policy status that repeats them."""
