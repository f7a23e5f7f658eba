"""Scenes without a cluster that several tests of ``usher check`` share, by topic."""
