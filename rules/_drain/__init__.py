"""What only drains need: holds, waits, PDBs, nodes, and the warnings about policies."""
