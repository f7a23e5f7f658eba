"""What guards, mutations and their settings are built from, besides :mod:`rules.rule`."""
