"""Load the credentials of a kubeconfig as client-go does. Usher's pods never import this."""
