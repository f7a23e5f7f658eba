"""A Kubernetes cluster with real kubelets and Usher's image, without a container engine."""
