"""A write gets one verdict from the server, ``usher replay``, ``test`` and ``validate``."""

import json
import re
from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from cli.validation.report.skipped_guards import NEEDS
from rules.catalog import GUARDS, RULES
from rules.model.request import User
from tests.builders.case_reviews import review
from tests.builders.policy_manifests import write
from tests.cases import NOW, Case, change, load_cases
from tests.examples.shell import ROOT
from tests.fakes.case_lookups import CaseCluster
from tests.webhook.running import running

FAMILIES = ROOT / "examples/families"
STATUS_GUARDS = {name for name in GUARDS if RULES[name].update_status}
NEED_A_CLUSTER = {name for name, needs in NEEDS.items() if needs == ("a cluster",)}
ENFORCE_ALL = [f"--enforce={name}=deny" for name in GUARDS]


def read_example(path):
    return yaml.safe_load(re.sub(r'(namespace"?: "?)db', r"\1default", path.read_text("utf-8")))


def example_case(path):
    """A manifest stands for an update of valid.yaml."""
    new, old = read_example(path), read_example(FAMILIES / "valid.yaml")
    subresource = "status" if new.get("spec") == old["spec"] else ""
    case = Case("example", path.name, "UPDATE", subresource, new, old, frozenset())
    if request := new.get("request"):
        return replace(
            case,
            operation=request["operation"],
            subresource=request.get("subResource", ""),
            object=request["object"],
            old_object=request.get("oldObject"),
            user=User(request["userInfo"]["username"]),
        )
    return case


EXAMPLES = [example_case(path) for path in sorted(FAMILIES.iterdir())]
# Only a review can have a user without a name.
GUARDED = [each for each in load_cases() if each.rule in STATUS_GUARDS and each.user.name]


@pytest.fixture(scope="module")
def ask_server(tmp_path_factory):
    cluster = CaseCluster()
    with pytest.MonkeyPatch.context() as patch:
        for memory in ("ALLOWED_SECONDS", "DENIED_SECONDS", "POD_SECONDS"):
            patch.setattr(f"cluster.admission.facts.{memory}", 0)
        with running(tmp_path_factory.mktemp("site"), cluster=cluster) as site:

            def ask(case):
                cluster.case = case
                return site.call(review(case)).response

            yield ask


def violated_rules(response):
    return {
        each["rule"] for each in json.loads(response["auditAnnotations"].get("violations", "[]"))
    }


def write_files(case):
    group = "rbac.authorization.k8s.io"
    common = {"apiVersion": f"{group}/v1", "metadata": {"name": "writer"}}
    permissions = {"*": []} if case.may is None else case.may
    rules = [
        {"apiGroups": ["*"], "resources": ["*"], "verbs": [verb], "resourceNames": names}
        for verb, names in permissions.items()
    ]
    binding = {
        "kind": "ClusterRoleBinding",
        "roleRef": {"apiGroup": group, "kind": "ClusterRole", "name": "writer"},
        "subjects": [{"kind": "User", "name": case.user.name}],
    }
    write("rbac.yaml", common | {"kind": "ClusterRole", "rules": rules}, common | binding)
    write("new.yaml", case.object)
    write("old.yaml", case.old_object or {})
    Path("review.json").write_text(json.dumps(review(case)), encoding="utf-8")


def validate(usher, case, *flags):
    old = ["--old=old.yaml"] if case.old_object else []
    return usher("validate", f"--now={NOW}", *ENFORCE_ALL, *old, *flags, "new.yaml")


def run_test(usher, case, **fields):
    fields |= {"name": "write", "object": "new.yaml", "old": case.old_object}
    write("cases.yaml", {"now": NOW, "rbac": ["rbac.yaml"], "cases": [fields]})
    return usher("test", *ENFORCE_ALL, "cases.yaml")


def test_each_status_guard_has_a_forbidden_write():
    assert {each.rule for each in GUARDED if each.wanted} == STATUS_GUARDS


@pytest.mark.parametrize("case", [*EXAMPLES, *GUARDED], ids=lambda case: case.id)
def test_no_way_to_ask_looks_clean_where_another_denies(usher, ask_server, case):
    violated = violated_rules(ask_server(case))
    is_invalid_example = case in EXAMPLES and not case.name.startswith("valid.")
    assert bool(violated) == bool(case.wanted or is_invalid_example)

    write_files(case)
    writer = {"user": case.user.name, "groups": list(case.user.groups)}
    user = [f"--as={case.user.name}", *(f"--as-group={each}" for each in case.user.groups)]
    identity = [*user, "--rbac=rbac.yaml"]
    as_sent = [f"--subresource={case.subresource}"] if case.subresource else []
    replay = ("replay", f"--now={NOW}", "--fail-on-deny", *ENFORCE_ALL, "review.json")
    with_all_facts = [
        usher(*replay, "--rbac=rbac.yaml"),
        validate(usher, case, *identity, *as_sent),
        validate(usher, case, *identity, "--stored"),
        validate(usher, case, *identity, "--fail-on-warnings"),
        run_test(usher, case, **writer, subresource=case.subresource),
        run_test(usher, case, **writer, stored=True),
    ]
    for run in with_all_facts:
        assert run.exit_code == bool(violated - NEED_A_CLUSTER), run
    if not violated:
        return

    # These name each rule in an error, in a warning, or as a skipped guard.
    with_fewer_facts = [
        usher(*replay),
        validate(usher, case),
        validate(usher, case, *as_sent),
        validate(usher, case, "--stored"),
        validate(usher, case, "--stored", *user),
        run_test(usher, case, **writer),
        run_test(usher, case, stored=True),
    ]
    for run in (*with_all_facts, *with_fewer_facts):
        assert {rule for rule in violated if rule not in run.stdout + run.stderr} == set(), run


@pytest.mark.parametrize(
    "family", ["list-lengths", "priority-range", "reserved-band", "single-active"]
)
def test_invalid_status_is_not_clean_alone_or_unchanged(usher, family):
    file = FAMILIES / f"{family}.yaml"
    for flags in ((), ("--stored",), ("--subresource=status", "--old", file)):
        assert usher("validate", "--fail-on-warnings", *flags, file).exit_code == 1


def test_stranger_may_leave_the_status_out_but_may_not_empty_it(usher):
    case = example_case(FAMILIES / "valid.yaml")
    write_files(replace(case, object=change(case.object, unset=["status"])))
    assert validate(usher, case, "--stored", "--as=jane").exit_code == 0
    write("new.yaml", {"metadata": {"annotations": {"a": "b"}}})
    assert validate(usher, case, "--stored", "--as=jane", "--patch=merge").exit_code == 0
    for document, *flags in (
        (case.object | {"status": {}},),
        (case.object | {"status": None},),
        ({"status": None}, "--patch=merge"),
        ([{"op": "remove", "path": "/status"}], "--patch=json"),
    ):
        write("new.yaml", document)
        run = validate(usher, case, "--stored", "--as=jane", *flags)
        assert "[controller-fields]" in run.stdout, document


@pytest.mark.parametrize("status", [{}, None])
def test_inline_object_empties_the_status_as_a_file_does(usher, status):
    old = read_example(FAMILIES / "valid.yaml")
    case = {"name": "empty", "object": old | {"status": status}, "old": old}
    write("cases.yaml", {"now": NOW, "cases": [case | {"stored": True, "user": "jane"}]})
    run = usher("test", "cases.yaml")
    assert (run.exit_code, "fixed-target-responders" in run.stdout) == (1, True)


def test_wrong_states_get_only_the_reason_that_fits_the_old_object(usher):
    old = FAMILIES / "valid.yaml"
    canceled = old.read_text("utf-8").replace("state: Active", "state: Canceled")
    run = usher("validate", "--stored", "--old", old, "-", stdin=canceled)
    (error,) = (line for line in run.stdout.splitlines() if "[responder-states]" in line)
    assert "must be 'Active', because this responder is next in line" in error


def test_review_in_place_of_a_manifest_is_referred_to_replay(usher):
    assert "'usher replay FILE'" in usher("validate", FAMILIES / "single-active.json").stderr
