"""Leader election, and the state that the controller stores in its Lease."""
