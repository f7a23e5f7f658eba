"""The same as ``python -m tools.controlplane``."""

import sys

from tools.controlplane.__main__ import main

sys.exit(main())
