"""Re-exports ``tools.generate.chart_values`` for the tests."""

from tools.generate.chart_values import *  # noqa: F403
