"""Checks holds for the controller's reconcilers, with the pods that they depend on."""
