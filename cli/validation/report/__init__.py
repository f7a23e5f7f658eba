"""The findings of a run, the checks that they belong to, and the output formats."""
