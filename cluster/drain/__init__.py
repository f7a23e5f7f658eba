"""What the gate, the controller and the commands share about a drain."""
