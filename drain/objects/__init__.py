"""Kubernetes' own objects, each with its predicates. The rest of ``drain/`` builds on them.

Source: ``k8s.io/api`` of Kubernetes 1.37.2.
"""
