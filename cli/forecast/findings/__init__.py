"""The findings of ``usher check``, by topic. Each reads the forecast, and does no I/O."""
