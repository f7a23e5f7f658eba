"""The surge responder: starts a replacement before a Deployment's pod is removed."""
