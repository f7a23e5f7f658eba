"""The plugin for krew, kubectl's package manager."""
