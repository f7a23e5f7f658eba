"""The catalogs of ``tools.binaries``, as tests import them."""

from tools.binaries.go_programs import BINARIES, TESTS, Binary, Tool
from tools.binaries.packages import PREBUILT

__all__ = ["BINARIES", "PREBUILT", "TESTS", "Binary", "Tool"]
