"""The conditions of a policy's ``wait``. :mod:`rules._drain.wait.table` has one entry for each."""
