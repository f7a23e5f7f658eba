"""The list of commands, and how their flags and the configuration file are declared and read."""
