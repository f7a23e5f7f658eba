"""Runs the container of an example manifest as a process that has only a pod's environment."""

import json
import shutil
import sys
import uuid
from contextlib import contextmanager

from tests.examples.responding import EXAMPLES, documents
from tools.controlplane.process import ChildProcess

# Stands in for the volume mount: the token and the CA are read from the test's folder.
_LAUNCHER = """
import os, runpy, sys
from kubernetes_asyncio.config import incluster_config
incluster_config.SERVICE_TOKEN_FILENAME = os.environ["HOME"] + "/token"
incluster_config.SERVICE_CERT_FILENAME = os.environ["HOME"] + "/ca.crt"
del sys.argv[0]
runpy.run_path(sys.argv[0], run_name="__main__")
"""


@contextmanager
def in_pod(database, manifest, *flags, python=sys.executable, program=None, **variables):
    """Apply the manifest's RBAC objects and run its container. Arguments override its settings."""
    *rbac, deployment = documents(manifest)
    plane, namespace = database.cluster.plane, database.namespace
    database.apply({"apiVersion": "v1", "kind": "List", "items": rbac})
    text = json.dumps(deployment["spec"]["template"]["spec"]).replace('"db"', f'"{namespace}"')
    pod = json.loads(text.replace('=db"', f'={namespace}"').replace("=/", f"={EXAMPLES}/"))
    (container,) = pod["containers"]
    home = database.folder / uuid.uuid4().hex
    home.mkdir()
    token = plane.kubectl("-n", namespace, "create", "token", pod["serviceAccountName"], check=True)
    (home / "token").write_text(token.stdout.strip())
    shutil.copy(plane.ca_file, home / "ca.crt")
    environment = {
        "HOME": str(home),
        "KUBERNETES_SERVICE_HOST": "127.0.0.1",
        "KUBERNETES_SERVICE_PORT": str(plane.port),
        **{each["name"]: each["value"] for each in container.get("env", ())},
        **variables,
    }
    program = program or f"{EXAMPLES}{container['command'][1]}"
    process = ChildProcess("the responder", home.with_suffix(".log"))
    process.start(
        [python, "-c", _LAUNCHER, program, *container.get("args", ()), *flags], environment
    )
    try:
        yield process
    finally:
        process.stop(patience=0)
        print(process.tail())
