"""No offline command warns about anything that a release has written to an object."""

import json

import pytest

from tests.cli.conftest import usher
from tests.compat import RELEASED, every_release

__all__ = ["usher"]


def recorded_objects(release):
    """Yield every stored object of a release, including those in its recorded reviews."""
    for file in sorted((RELEASED / release).glob("*.jsonl")):
        for document in map(json.loads, file.read_text("utf-8").splitlines()):
            request = document.get("review", document).get("request")
            yield from filter(None, [request.get("object") if request else document])


def is_written_by_a_user(finding):
    if finding["rule"] == "unreserved-priorities":
        return finding["object"]["name"] == "denied-0"  # see test_stored_requests.py
    return finding["rule"] == "effective-policy" and finding["field"].startswith("spec.")


@every_release
@pytest.mark.parametrize(
    "command", [("validate",), ("validate", "--stored"), ("audit",)], ids=" ".join
)
def test_recorded_objects_get_no_warning(usher, release, command):
    objects = {"apiVersion": "v1", "kind": "List", "items": list(recorded_objects(release))}
    assert objects["items"]
    run = usher(*command, "-o", "json", "-", stdin=json.dumps(objects))
    findings = json.loads(run.stdout)["findings"]
    complaints = [each for each in findings if each["severity"] != "note"]
    assert [each for each in complaints if not is_written_by_a_user(each)] == []
