"""Runs ``usher``, but sends every pod's HTTP probe to the loopback, where the recorder answers."""

import sys
from unittest.mock import patch

from cli.main import main
from controller.add_ons.wait_responder import http_probe

if __name__ == "__main__":
    with patch.object(http_probe, "_pod_address", return_value="127.0.0.1"):
        sys.exit(main(sys.argv[1:]))
