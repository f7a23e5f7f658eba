"""What ``make run`` starts."""

import os
import re
import socket
import subprocess
import sys
from itertools import takewhile


def test_demo_shows_each_rule_family_and_stops_its_webhook() -> None:
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    demo = subprocess.Popen(
        [sys.executable, "-m", "examples.demo", "--keep", "--port", str(port)],
        env=os.environ | {"USHER_HEALTH_PORT": "0"},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    with demo:
        assert demo.stdout is not None
        output = "".join(takewhile(lambda line: "Serving until" not in line, demo.stdout))
        socket.create_connection(("127.0.0.1", port)).close()
        demo.terminate()
    assert demo.returncode == 0
    assert output.startswith("\nImmutability\n")  # and not with the server's log
    assert re.findall(r"(?m)^  (allowed|denied) ", output) == ["allowed", "denied"] * 6
    with socket.socket() as asked:
        assert asked.connect_ex(("127.0.0.1", port)) != 0
