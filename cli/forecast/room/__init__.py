"""Whether replacements find room, on the remaining nodes or on those that an autoscaler adds."""
