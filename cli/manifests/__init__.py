"""Find manifest files, and read the Kubernetes objects in them."""
