"""What limits the disruption of a workload: PDBs, slots, surge, readiness and tolerations."""
