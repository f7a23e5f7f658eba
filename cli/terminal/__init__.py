"""What a command tells its user: exit codes, errors, logs and progress."""
