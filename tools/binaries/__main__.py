"""Fill the cache for tests. ``build`` needs no virtual environment."""

import argparse
import sys

from tools.binaries import binary_path, network
from tools.binaries.cache import BuildError
from tools.binaries.debian import PACKAGED
from tools.binaries.go_programs import BINARIES
from tools.binaries.packages import PREBUILT

names = {
    "build": [name for name, binary in BINARIES.items() if binary.is_for_tests],
    "download": [*PREBUILT, *PACKAGED],
}
parser = argparse.ArgumentParser(prog="python -m tools.binaries", description=__doc__)
parser.add_argument("command", choices=names)
# Whoever runs this command expects a network, so wait for a slow mirror or proxy.
network.stall_seconds = 120
try:
    for name in names[parser.parse_args().command]:
        binary_path(name)
except BuildError as error:
    sys.exit(f"error: {error}")
