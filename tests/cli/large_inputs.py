"""Re-exports ``tools.bench.large_inputs`` for the tests."""

from tools.bench.large_inputs import *  # noqa: F403
