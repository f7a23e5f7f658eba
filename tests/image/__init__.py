"""The Dockerfile's text, and the result of its commands without a container engine."""
