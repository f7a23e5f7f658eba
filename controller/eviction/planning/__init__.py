"""Pure planners: from a snapshot and a time to writes. No clock, I/O or logging."""
