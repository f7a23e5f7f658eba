"""One module per command. Shared code lives in the sibling packages."""
