"""Checks of how the tests and tools themselves are organized."""
