"""The conditions of a policy's ``wait``. ``table.py`` has one entry for each."""
