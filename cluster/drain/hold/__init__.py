"""Reads and writes what a hold depends on: its record, its node and its Events."""
