"""The product's packages, apart from the SDK."""

PACKAGES = ("certs", "cli", "cluster", "controller", "drain", "rules", "webhook")
