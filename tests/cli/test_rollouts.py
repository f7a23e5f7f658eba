"""The offline commands warn, as the webhook does, of a rollout whose new pods will be denied."""

import json

import pytest

from rules.model.api import RESPONDERS_ANNOTATION
from tests.builders.policy_manifests import FAILOVER, kustomization, workload, write
from tests.builders.rollouts import DENIED_PODS, RESERVED, template_of, with_new_image

OLD = workload("StatefulSet", own=RESERVED)
NEW = with_new_image(OLD)


def validate(usher, *arguments):
    """Return the exit code with --fail-on-warnings, and the findings."""
    run = usher("validate", "-o", "json", "--fail-on-warnings", "--fail-on-unchecked", *arguments)
    return run.exit_code, json.loads(run.stdout)["findings"]


@pytest.mark.parametrize(
    ("new", "fields", "rules"),
    [
        (NEW, {}, ["unreserved-priorities"]),
        (NEW, {"stored": True}, ["unreserved-priorities"]),
        (
            {"spec": {"template": {"spec": {"a": "b"}}}},
            {"patch": "merge"},
            ["unreserved-priorities"],
        ),
        ({"spec": {"replicas": 1}}, {"patch": "merge"}, []),
        (OLD, {}, []),
    ],
    ids=["image", "stored", "patched template", "scaled", "unchanged"],
)
def test_update_is_admitted_and_only_a_changed_template_is_warned_about(usher, new, fields, rules):
    write("old.yaml", OLD)
    write("new.yaml", new)
    flags = ["--old=old.yaml", *(f"--{name}={value}" for name, value in fields.items())]
    assert usher("validate", *flags, "new.yaml").exit_code == 0
    exit_code, findings = validate(usher, *flags, "new.yaml")
    assert (exit_code, [each["rule"] for each in findings]) == (bool(rules), rules)
    assert all(DENIED_PODS in each["message"] for each in findings)
    case = {"name": "update", "object": "new.yaml", "old": "old.yaml"} | fields
    write("cases.yaml", {"cases": [case, case | {"warned": rules}]})
    assert usher("test", "cases.yaml").exit_code == 0


def test_denied_update_gets_only_its_error(usher):
    write("old.yaml", workload("StatefulSet", own=[FAILOVER]))
    write("new.yaml", NEW)
    _, findings = validate(usher, "--old=old.yaml", "new.yaml")
    assert [each["severity"] for each in findings] == ["error"]


@pytest.mark.parametrize(
    "text",
    [
        "${RESPONDERS}",
        '[{"name": "${DOMAIN}/failover", "priority": 10000}]',
        '[{"name": "db.acme.io/failover", "priority": ${PRIORITY}}]',
        "{{ .Values.responders }}",
    ],
)
def test_unchanged_placeholder_is_not_called_invalid(usher, text):
    old = workload()
    template_of(old)["metadata"]["annotations"] = {RESPONDERS_ANNOTATION: text}
    write("old.yaml", old)
    write("new.yaml", with_new_image(old))
    assert validate(usher, "--old=old.yaml", "new.yaml") == (0, [])


def test_error_beside_a_placeholder_is_warned_about(usher):
    old = workload(own=[*RESERVED, FAILOVER | {"name": "${DOMAIN}/backup"}])
    write("old.yaml", old)
    write("new.yaml", with_new_image(old))
    _, findings = validate(usher, "--old=old.yaml", "new.yaml")
    assert [each["rule"] for each in findings] == ["unreserved-priorities"]


@pytest.mark.usefixtures("standalone_kustomize")
def test_image_that_a_kustomization_sets_is_warned_about(usher):
    for folder, tag in (("old", "1"), ("same", "1"), ("new", "2")):
        kustomization(folder, OLD, images=[{"name": "c", "newTag": tag}])
    assert validate(usher, "--old=old", "same") == (0, [])
    exit_code, (finding,) = validate(usher, "--old=old", "new")
    assert (exit_code, DENIED_PODS in finding["message"]) == (1, True)
