"""Keeps Karpenter from launching a node for a pod that has a replacement."""
