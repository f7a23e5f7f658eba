"""Generators of documentation, pictures, schemas, the chart and Kustomize files, and new rules."""
