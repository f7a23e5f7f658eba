"""Benchmarks. They print figures and assert nothing; see ``make help``."""
