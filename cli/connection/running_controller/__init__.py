"""Finds the Lease of the controller that runs, and stores the pause in it."""
