"""One module or package per command. Shared code lives in the rest of ``cli``."""
