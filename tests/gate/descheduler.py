"""Runs the real descheduler, restarted for each cycle as its chart does by default."""

import json
import subprocess

from tests.patience import PATIENCE
from tools.controlplane import binary_path


def run_descheduler(plane, profile, *flags, **limits):
    """Run one cycle, and return its log."""
    policy = {"apiVersion": "descheduler/v1alpha2", "kind": "DeschedulerPolicy", **limits}
    file = plane.folder / "descheduler.json"
    file.write_text(json.dumps(policy | {"profiles": [{"name": "test", **profile}]}))
    command = [
        *(binary_path("descheduler"), f"--kubeconfig={plane.kubeconfig()}"),
        *("--secure-port=0", f"--policy-config-file={file}", "--v=3", *flags),
    ]
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=False)
    assert done.returncode == 0, done.stderr
    return done.stderr
