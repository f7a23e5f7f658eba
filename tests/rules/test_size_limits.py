"""The size limits of a ResponderPolicy. tests/e2e/test_policy_sizes.py asks an API server."""

import json
import tracemalloc
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from cli.crd import policy_definitions
from rules.evaluate import EnforcementPolicy, Validation
from rules.field import FieldError
from rules.meta.conditions import MAX_MESSAGE_BYTES
from rules.model.api import MAX_CONDITIONS
from rules.model.facts import Facts
from rules.model.policies import EFFECTIVE, ResponderPolicy
from rules.policy.reading import read_policies
from rules.warnings.empty_fields import read_stored_policy
from rules.warnings.policy_status import validation_errors
from tests.cases import Case
from tests.large_policies import (
    DENIED_SPECS,
    FORMERLY_VALID_SPECS,
    UPDATES,
    Object,
    expressions,
    labels,
    largest_spec,
    policy,
    values,
)
from tests.rules.case_requests import as_request

QUOTA = Path(__file__).parents[2] / "examples" / "tenant-quota.yaml"
MAX_CACHED_BYTES = 25 * 2**20
"""What docs/security.md says of the example quota."""


def errors_of(new: Object, old: Object | None = None) -> list[FieldError]:
    for document in filter(None, (new, old)):
        if document["kind"] == "ResponderPolicy":
            document["metadata"]["namespace"] = "default"
        if old is not None:
            document["metadata"]["resourceVersion"] = "1"
    case = Case("size-limits", "", "UPDATE" if old else "CREATE", "", new, old, frozenset())
    verdict = Validation(as_request(case), EnforcementPolicy()).verdict(Facts({}))
    return [violation.error for violation in verdict.violations]


@pytest.mark.parametrize("selector", [labels(50), expressions(50), values(1000), values(500, 500)])
def test_selector_at_a_limit_is_admitted(selector: Object) -> None:
    spec = {"podSelector": selector, "wait": {"atMost": "1h", "while": selector}}
    assert errors_of(policy(spec)) == []


@pytest.mark.parametrize("name", FORMERLY_VALID_SPECS)
def test_error_names_the_field_and_its_limit(name: str) -> None:
    spec, field, limit = FORMERLY_VALID_SPECS[name]
    (error,) = errors_of(policy(spec))
    assert error.field == field
    assert f" {limit} " in str(error)


@pytest.mark.parametrize("name", DENIED_SPECS)
def test_rules_deny_what_the_crd_denies(name: str) -> None:
    assert errors_of(policy(DENIED_SPECS[name].spec))


@pytest.mark.parametrize("name", UPDATES)
def test_update_is_denied_only_if_it_adds_to_a_large_policy(name: str) -> None:
    old, new, is_admitted = UPDATES[name]
    assert (errors_of(policy(new), policy(old)) == []) is is_admitted


@pytest.mark.parametrize("name", FORMERLY_VALID_SPECS)
def test_cluster_policy_has_no_size_limits(name: str) -> None:
    spec = FORMERLY_VALID_SPECS[name].spec | {"namespaceSelector": values(5000)}
    assert errors_of(policy(spec, "ClusterResponderPolicy")) == []


@pytest.mark.parametrize("name", FORMERLY_VALID_SPECS)
def test_stored_policy_above_a_limit_stays_valid(name: str) -> None:
    spec = FORMERLY_VALID_SPECS[name].spec
    (stored,) = read_policies(ResponderPolicy, [policy(spec)])
    assert list(validation_errors(stored)) == []
    assert len(stored.spec.responders) == len(spec.get("responders", ()))


def unbounded_fields(schema: Object, path: str) -> Iterator[str]:
    if "properties" in schema:
        for name, inner in schema["properties"].items():
            yield from unbounded_fields(inner, f"{path}.{name}")
    elif inner := schema.get("items") or schema.get("additionalProperties"):
        if not schema.keys() & {"maxItems", "maxProperties"}:
            yield path
        yield from unbounded_fields(inner, f"{path}[]")
    elif schema.get("type", "string") == "string" and not schema.keys() & {"maxLength", "enum"}:
        yield path


def test_crd_bounds_every_list_map_and_string_of_the_spec() -> None:
    (version,) = policy_definitions()[0]["spec"]["versions"]
    spec = version["schema"]["openAPIV3Schema"]["properties"]["spec"]
    assert list(unbounded_fields(spec, "spec")) == [
        # A CEL rule limits their total.
        "spec.podSelector.matchExpressions[].values",
        "spec.wait.while.matchExpressions[].values",
    ]


def test_example_quota_keeps_the_cached_policies_of_a_namespace_small() -> None:
    quota = yaml.safe_load(QUOTA.read_text())["spec"]["hard"]
    count = int(quota["count/responderpolicies.usher.dev"])
    widest = "\N{PACKAGE}"  # four bytes for each character, in an invalid policy
    message = widest.ljust(MAX_MESSAGE_BYTES, "x")
    types = [EFFECTIVE, *(f"Other{number}" for number in range(MAX_CONDITIONS - 1))]
    document = policy(largest_spec(widest))
    document["metadata"]["annotations"] = {"note": "x" * 250_000}
    document["status"] = {"conditions": [{"type": each, "message": message} for each in types]}
    encoded = json.dumps(document).encode()
    read_stored_policy(ResponderPolicy, encoded)  # builds the decoders
    tracemalloc.start()
    try:
        cached = read_stored_policy(ResponderPolicy, encoded)
        size, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert [each.type for each in cached.policy.status.conditions] == [EFFECTIVE]
    assert count * size < MAX_CACHED_BYTES
