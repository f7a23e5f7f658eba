"""Reads the commands under one heading of the manual, and runs them against a test cluster."""

import re
import textwrap
from pathlib import Path
from tempfile import mkdtemp

from tests.chart.cluster import Cluster
from tests.examples.shell import ROOT, fill_in, page, run_shell
from tools.controlplane import binary_path


class Answer:
    """The text under a heading, up to the next heading of the same or a higher level."""

    def __init__(self, page_name: str, question: str) -> None:
        heading = re.search(rf"^(#+) {re.escape(question)}\n", page(page_name), re.MULTILINE)
        assert heading, f"{page_name} has no heading {question!r}"
        rest = heading.string[heading.end() :]
        next_heading = rf"^#{{1,{len(heading[1])}}} "
        self.text = re.split(next_heading, rest, maxsplit=1, flags=re.MULTILINE)[0]

    def blocks(self, language: str) -> list[str]:
        """Return the code blocks in ``language``, including those in numbered steps."""
        pattern = rf"^ *```{language}\n(.*?)^ *```$"
        found = re.findall(pattern, self.text, re.DOTALL | re.MULTILINE)
        return [textwrap.dedent(block) for block in found]

    def assert_explains(self, output: str, *phrases: str) -> None:
        """Assert that each phrase is in a command's output, and that the answer quotes it."""
        quoted = re.findall(r"`([^`]+)`", re.sub(r"```.*?```", "", self.text, flags=re.DOTALL))
        for phrase in phrases:
            assert phrase in quoted
            assert phrase in " ".join(output.split())


class Terminal:
    """A shell with ``usher``, ``kubectl``, ``helm`` and the chart, as the administrator."""

    def __init__(self, cluster: Cluster, folder: Path) -> None:
        self._folder = folder
        self._kubeconfig = cluster.plane.kubeconfig()
        self._programs = folder / "bin"
        self._programs.mkdir()
        (self._programs / "kubectl").symlink_to(cluster.plane.binary("kubectl"))
        (self._programs / "helm").symlink_to(binary_path("helm"))
        self.files: dict[str, str] = {}
        """The content of each file that the reader has saved, by name."""

    def run(self, command: str, exit_code: int = 0, **variables: str) -> str:
        """Run a command with ``variables`` filled in, check its exit code, return its output."""
        command = fill_in(command, **variables)
        directory = Path(mkdtemp(dir=self._folder))
        for name in ("charts", "examples"):
            (directory / name).symlink_to(ROOT / name)
        for name, content in self.files.items():
            (directory / name).write_text(content, encoding="utf-8")
        environment = {"KUBECONFIG": str(self._kubeconfig), "HOME": str(self._folder), **variables}
        result = run_shell(command, directory, self._programs, **environment)
        output = result.stdout + result.stderr
        print(f"$ {command}{output}")
        assert result.returncode == exit_code, output
        return output
