"""``usher validate`` and ``usher audit`` report policies and labels that will not work."""

import json

import pytest

SURGE = {"usher.dev/surge": "true"}
ALL_ON = ("--pod-policies", "--wait-probes", "--wait-limit=7d")
WAIT = {"atMost": "4h"}


def policy(**spec):
    return {
        "apiVersion": "usher.dev/v1alpha1",
        "kind": "ClusterResponderPolicy",
        "metadata": {"name": "p"},
        "spec": {"podSelector": {}, **spec},
    }


def findings(usher, document, *arguments):
    run = usher(*arguments, *ALL_ON, "-o", "json", "-", stdin=json.dumps(document))
    found = json.loads(run.stdout)["findings"]
    return run.exit_code, [(each["severity"], each["rule"], each["field"]) for each in found]


@pytest.mark.parametrize("command", ["validate", "audit"])
@pytest.mark.parametrize(
    ("spec", "field"),
    [
        ({}, "spec"),
        (
            {"responders": [{"name": "surge.usher.dev/replase", "priority": 1000}]},
            "spec.responders[0].name",
        ),
        (
            {
                "responders": [
                    {"name": "surge.usher.dev/replace", "priority": 9000},
                    {"name": "db.acme.io/failover", "priority": 5000},
                ]
            },
            "spec.responders[0].priority",
        ),
        (
            {"wait": {**WAIT, "windows": [{"days": ["Sat"], "from": "02:00", "for": "3h"}]}},
            "spec.wait.atMost",
        ),
    ],
)
def test_ineffective_policy_is_reported(usher, command, spec, field):
    is_error = command == "validate" and "responders" in spec
    wanted = [("error" if is_error else "warning", "effective-policy", field)]
    assert findings(usher, policy(**spec), command) == (1 if is_error else 0, wanted)
    assert findings(usher, policy(**spec), command, "--fail-on-warnings") == (1, wanted)


def test_features_that_are_on_cause_no_warning(usher):
    wait = {"atMost": "7d", "until": {"httpGet": {"port": "admin"}}}
    document = policy(wait=wait, responders=[{"name": "acme.io/db", "priority": 1000}])
    assert findings(usher, document, "validate") == (0, [])


def test_warning_can_be_suppressed(usher):
    document = policy()
    document["metadata"]["annotations"] = {"ignore.usher.dev/effective-policy": "a placeholder"}
    assert findings(usher, document, "validate", "--fail-on-warnings")[0] == 0


@pytest.mark.parametrize(
    ("spec", "field"),
    [
        ({"podSelector": {"app": "x"}}, "spec.podSelector.app"),
        ({"namespaceSelector": {"team": "x"}}, "spec.namespaceSelector.team"),
        ({"wait": {**WAIT, "while": {"busy": "true"}}}, "spec.wait.while.busy"),
        *(
            (
                {"wait": {**WAIT, "until": {"httpGet": {"port": 80, name: "x"}}}},
                f"spec.wait.until.httpGet.{name}",
            )
            for name in ("host", "scheme", "httpHeaders")
        ),
    ],
)
def test_unknown_field_that_changes_a_policy_is_an_error(usher, spec, field):
    document = policy(**{"wait": WAIT, **spec})
    assert findings(usher, document, "validate") == (1, [("error", "known-fields", field)])


@pytest.mark.parametrize("port", [True, 1.5, ["admin"], 2**31])
def test_port_of_the_wrong_type_is_an_error(usher, port):
    document = policy(wait={**WAIT, "until": {"httpGet": {"port": port}}})
    wanted = [("error", "field-types", "spec.wait.until.httpGet.port")]
    assert findings(usher, document, "validate") == (2, wanted)


@pytest.mark.parametrize(("template_labels", "count"), [({}, 1), (SURGE, 0)])
def test_surge_label_on_a_deployment_but_not_its_template_is_an_error(
    usher, template_labels, count
):
    deployment = {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": "web", "labels": SURGE},
        "spec": {"template": {"metadata": {"labels": template_labels}}},
    }
    wanted = [("error", "effective-responders", "metadata.labels[usher.dev/surge]")] * count
    assert findings(usher, deployment, "validate") == (count, wanted)


@pytest.mark.parametrize("place", ["labels", "annotations", "template"])
@pytest.mark.parametrize(("value", "count"), [("false", 0), ("False", 1), (False, 1)])
def test_surge_opt_out_is_accepted_wherever_it_works(usher, place, value, count):
    entry, template = {"usher.dev/surge": value}, {"labels": SURGE}
    own = {} if place == "template" else {place: entry}
    template |= {"annotations": entry} if place == "template" else {}
    deployment = {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": "web", **own},
        "spec": {"template": {"metadata": template}},
    }
    code, found = findings(usher, deployment, "validate", "--fail-on-warnings")
    assert (bool(code), len(found)) == (bool(count), count)


def test_surge_opt_out_in_a_namespaces_annotations_is_an_error(usher):
    metadata = {"name": "db", "annotations": {"usher.dev/surge": "false"}}
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": metadata}
    assert findings(usher, namespace, "validate")[0] == 1


@pytest.mark.parametrize(("name", "count"), [("responders-unblock", 0), ("responders-unlock", 1)])
def test_misspelled_pdb_annotation_is_a_finding(usher, name, count):
    metadata = {"name": "db", "annotations": {f"usher.dev/{name}": "true"}}
    budget = {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": metadata}
    assert len(findings(usher, budget, "validate")[1]) == count


@pytest.mark.parametrize("command", ["validate", "audit"])
def test_eviction_hold_in_a_dump_is_skipped(usher, command):
    hold = {"apiVersion": "usher.dev/v1alpha1", "kind": "EvictionHold", "metadata": {"name": "x"}}
    dump = {"apiVersion": "v1", "kind": "List", "items": [hold, policy(wait=WAIT)]}
    assert findings(usher, dump, command) == (0, [])


@pytest.mark.parametrize(("value", "count"), [("true", 0), ("false", 0), ("True", 1), ("yes", 1)])
@pytest.mark.parametrize(
    ("api_version", "kind", "part", "key"),
    [
        ("v1", "Pod", "labels", "usher.dev/surge"),
        ("v1", "Namespace", "labels", "usher.dev/fail-closed"),
        ("policy/v1", "PodDisruptionBudget", "annotations", "usher.dev/responders-unblock"),
        ("usher.dev/v1alpha1", "EvictionHold", "annotations", "usher.dev/release"),
    ],
)
def test_boolean_label_or_annotation_must_be_true_or_false(
    usher, api_version, kind, part, key, value, count
):
    metadata = {"name": "a", part: {key: value}}
    document = {"apiVersion": api_version, "kind": kind, "metadata": metadata}
    _, found = findings(usher, document, "validate")
    wanted = [("error", f"metadata.{part}[{key}]")] * count
    assert [(severity, field) for severity, _, field in found] == wanted
