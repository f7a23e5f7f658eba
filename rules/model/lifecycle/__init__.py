"""What the status of an Eviction and the metadata of a request mean, for rules and controllers."""
