"""Re-exports ``tools.generate.status_scene`` for the tests."""

from tools.generate.status_scene import *  # noqa: F403
