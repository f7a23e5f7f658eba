"""The controller's half of the gate: starts queued evictions and withdraws abandoned ones."""
