"""Makes a workload's controller try again to create a pod that was denied."""
