"""Builders of the objects, manifests and reviews that several test modules start from."""
