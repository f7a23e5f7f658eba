"""What ``usher check`` reads from a cluster, and the client that reads it."""
