"""What admission restores on a rewritten object, and the prediction of a pod's admission."""
