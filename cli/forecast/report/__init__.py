"""The report of ``usher check``: its model, its verdict, and its text and JSON output."""
