"""Read a cluster for the forecast. No other part of the forecast does I/O."""
