"""Whether the webhook configurations reach Usher, for the certificate agent and ``usher check``."""
