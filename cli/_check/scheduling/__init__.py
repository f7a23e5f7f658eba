"""Predict where replacements fit: constraints, filters, quotas, surges and switchovers."""
