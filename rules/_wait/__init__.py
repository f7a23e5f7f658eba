"""The conditions of a policy's ``wait``. :mod:`rules._wait.table` has one entry for each."""
