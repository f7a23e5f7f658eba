"""Re-exports ``tools.generate.rendering`` for the tests."""

from tools.generate.rendering import *  # noqa: F403
