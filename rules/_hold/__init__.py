"""Holds: their record, their phases and clocks, and the conditions of a policy's ``wait``."""
