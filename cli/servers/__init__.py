"""The settings of the webhook and the controller, and the start of a server process."""
