"""Rules for object metadata, eviction deadlines and conditions."""
