"""Options and error handling shared by the ``usher certs`` commands."""
