"""Without flags, ``usher validate`` fails for what it cannot judge, or a cluster would ignore."""

import json
from pathlib import Path

import pytest

from tests.builders.yaml_manifests import REQUEST
from tests.cli.gitops.runs import ONLY_ERRORS, POLICY, RESPONDERS, write
from tests.cli.gitops.wrappers import ANNOTATION

pytestmark = pytest.mark.usefixtures("pod_policies")

LIST = json.loads(RESPONDERS.strip("'"))
DECLARED = {"annotations": {ANNOTATION: json.dumps(LIST)}}


def deployment(own=(), metadata=(), spec=()):
    template = {"metadata": dict(metadata), "spec": {"containers": [{"name": "a"}], **dict(spec)}}
    found = {"metadata": {"name": "db", **dict(own)}, "spec": {"template": template}}
    return json.dumps({"apiVersion": "apps/v1", "kind": "Deployment", **found})


INEFFECTIVE = {
    "misspelled-annotation": deployment(metadata=DECLARED).replace("responders", "responder"),
    "misspelled-field": deployment(spec={"evictionResponder": LIST}),
    "own-metadata": deployment(own=DECLARED),
    "own-surge-label": deployment(own={"labels": {"usher.dev/surge": "true"}}),
    "built-in": deployment(metadata=DECLARED).replace("acme.io/drain", "surge.usher.dev/replac"),
    "built-in-in-a-policy": POLICY.replace("acme.io/drain", "surge.usher.dev/replac"),
}


@pytest.mark.parametrize("text", INEFFECTIVE.values(), ids=INEFFECTIVE)
def test_responders_without_effect_are_an_error_but_only_a_warning_in_an_audit(usher, text):
    write({"a.yaml": text})
    assert usher("validate", ONLY_ERRORS, "--no-strict", ".").exit_code == 1
    audit = usher("audit", "a.yaml")
    assert (audit.exit_code, ": warning: " in audit.stdout) == (0, True)


def test_responders_without_effect_can_be_suppressed(usher):
    ignored = DECLARED["annotations"] | {"ignore.usher.dev/effective-responders": "for a tool"}
    assert usher("validate", "-", stdin=deployment(own={"annotations": ignored})).exit_code == 0


@pytest.mark.parametrize(("mode", "code"), [("crd", 0), ("auto", 0), ("native", 1)])
def test_responders_that_the_mode_ignores_are_an_error(usher, mode, code):
    run = usher("validate", "--mode", mode, "-", stdin=deployment(metadata=DECLARED))
    assert run.exit_code == code


def test_similar_key_in_unrelated_data_is_no_error(usher):
    write({"a.json": '{"evictionResponse": 200}', "db.yaml": POLICY})
    assert usher("validate", ".").exit_code == 0


@pytest.mark.parametrize(
    "text",
    [
        REQUEST.replace("intent:", "reason: a\n  intent:"),
        deployment(metadata={"annotations": {"usher.dev/responders": "[]"}}),
    ],
    ids=["field", "annotation"],
)
def test_unknown_key_fails_unless_strict_is_off(usher, text):
    write({"a.yaml": text, "usher.conf": "strict: false"})
    assert usher("validate", "a.yaml").exit_code == 1
    for flags in (["--no-strict"], ["--strict=false"], ["--config", "usher.conf"]):
        assert usher("validate", *flags, "a.yaml").exit_code == 0
    assert usher("audit", "a.yaml").exit_code == 0


@pytest.mark.parametrize("name", ["chart/templates/db.yaml", ".deploy/db.yaml"])
def test_unchecked_mention_fails_unless_it_is_accepted(usher, name):
    write({name: POLICY, "chart/Chart.yaml": "name: chart"})
    assert usher("validate", ".").exit_code == 1
    for flags in ([ONLY_ERRORS], ["--allow-unchecked", name]):
        assert usher("validate", *flags, ".").exit_code == 0


@pytest.mark.parametrize("arguments", [["."], ["a.yaml"], ["--changed", "a.yaml"]], ids=str)
def test_old_may_be_empty_but_not_missing(usher, arguments):
    write({"a.yaml": REQUEST})
    run = usher("validate", "--old", "base", *arguments)
    assert (run.exit_code, run.stderr) == (2, "Error: base: no such file or directory\n")
    Path("base").mkdir()
    assert usher("validate", "--old", "base", *arguments).exit_code == 0
