"""What several add-ons need to know about a workload: its pods, owner, claims and turns."""
