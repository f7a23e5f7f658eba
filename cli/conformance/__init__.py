"""Tests a running responder against the responder protocol."""
