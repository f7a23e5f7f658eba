"""A shell in which to type the manual's commands."""

import uuid

from tests.examples.shell import ROOT, fill_in, run_shell
from tools.binaries import binary_path


class Terminal:
    def __init__(self, cluster, folder, kubectl=None):
        self.folder = folder
        self._environment = {name: cluster.environment[name] for name in ("KUBECONFIG", "HOME")}
        (folder / "bin").mkdir()
        (folder / "bin/helm").symlink_to(binary_path("helm"))
        (folder / "bin/kubectl").symlink_to(kubectl or binary_path("kubectl-1.30"))
        for name in ("charts", "examples"):
            (folder / name).symlink_to(ROOT / name)

    def run(self, script, exit_codes=(0,), **variables):
        """Run a script, check its exit code, and return its output."""
        script = fill_in(script, **variables)
        script = f"trap 'kill $(jobs -p) 2>/dev/null || true' EXIT; cd {self.folder}\n{script}"
        own, programs = self.folder / uuid.uuid4().hex, self.folder / "bin"
        done = run_shell(script, own, programs, **self._environment, **variables)
        output = done.stdout + done.stderr
        print(script, output, sep="\n")
        assert done.returncode in exit_codes, f"{script}\n{output}"
        return output
