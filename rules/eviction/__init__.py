"""Rules for an Eviction's status: conditions, responder states and responder reports."""
