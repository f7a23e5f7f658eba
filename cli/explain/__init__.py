"""The reference of rules, checks and findings, for ``usher explain`` and the manual."""
