"""Restart a process inside its container, as the kubelet restarts containers."""
