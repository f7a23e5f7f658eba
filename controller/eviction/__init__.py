"""The controller's core: creates Evictions for requests and activates their responders in order."""
