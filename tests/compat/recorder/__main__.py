"""Record a release's chart, flags, metrics and stored data, with its own code.

The stored data comes from a real API server, and takes about three minutes. Its scenes need the
modules and the test rig of 0.16.0 or later.
"""

import argparse
import os
import shutil
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from tools import ROOT

_RECORDS = Path("tests/compat/released")
_CHARTS = Path("tests/chart/released")
_RECORDER = Path("tests/compat/recorder")


def _git(*arguments):
    command = ["git", "-c", "safe.directory=*", *arguments]
    return subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, check=True).stdout


def _extract(release, source):
    """Write the release into ``source``, with today's recorder."""
    subprocess.run(["tar", "-xf", "-"], input=_git("archive", release), cwd=source, check=True)
    shutil.copytree(ROOT / _RECORDER, source / _RECORDER, dirs_exist_ok=True)


def _run(source, module, *arguments):
    """Run a module with the packages in ``source``, and return its output."""
    inherited = {
        name: value
        for name, value in os.environ.items()
        if not name.startswith("USHER_") or name.startswith("USHER_TEST_")
    }
    path = os.pathsep.join([str(source), str(source / "sdk")])
    command = [sys.executable, "-m", module, *arguments]
    environment = inherited | {"PYTHONPATH": path}
    done = subprocess.run(command, cwd=source, env=environment, stdout=subprocess.PIPE, check=True)
    return done.stdout


def _record_interfaces(source, folder):
    for name in ("flags", "metrics"):
        (folder / f"{name}.txt").write_bytes(_run(source, "tests.compat.interfaces", name))


def _chart(release):
    left_out = (":!README.md", ":!files/dashboard.json")
    return _git("archive", "--format=tgz", "--prefix=usher/", f"{release}:charts/usher", *left_out)


def _record(release, output):
    """Write the release's files below ``output``, but only once all of them are recorded."""
    with TemporaryDirectory(prefix="usher-release-") as temporary:
        source = Path(temporary)
        _extract(release, source)
        folder = source / _RECORDS / release
        folder.mkdir()
        _record_interfaces(source, folder)
        _run(source, "tests.compat.recorder.stored_data", str(folder))
        shutil.copytree(folder, output / _RECORDS / release)
    (output / _CHARTS).mkdir(parents=True, exist_ok=True)
    (output / _CHARTS / f"{release}.tgz").write_bytes(_chart(release))


def main():
    parser = argparse.ArgumentParser(prog="python -m tests.compat.recorder", description=__doc__)
    parser.add_argument("commit", help="the release's commit or tag")
    parser.add_argument(
        "--output",
        type=Path,
        default=ROOT,
        metavar="DIRECTORY",
        help="write below this directory instead of the work tree",
    )
    options = parser.parse_args()
    try:
        commit = _git("rev-parse", "--verify", "--short=8", f"{options.commit}^{{commit}}")
        release = commit.decode().strip()
        if (options.output / _CHARTS / f"{release}.tgz").exists():
            parser.error(f"{release} is already recorded, and records never change")
        _record(release, options.output)
    except subprocess.CalledProcessError as error:
        sys.exit(f"Nothing was recorded. {error}")
    print(f"Wrote {_RECORDS / release} and {_CHARTS / release}.tgz.")
    print("RELEASING.md says how to add them to the tests.")


if __name__ == "__main__":
    main()
