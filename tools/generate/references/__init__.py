"""The reference pages of commands, the API, labels, Events and alerts."""
