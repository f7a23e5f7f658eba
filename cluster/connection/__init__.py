"""Reaches an API server: kubeconfig files, credentials, TLS, proxies and HTTP."""
