"""Rules for object metadata and conditions."""
