"""The fields that the forecast reads from each kind of object."""
