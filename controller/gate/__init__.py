"""The controller's half of the gate: grants slots and withdraws abandoned requests."""
