"""Whether a pod that has left went prepared. The controller and the commands both report that."""
