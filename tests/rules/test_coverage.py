"""Which namespaces a policy covers while Usher is down, and the leader's own policy."""

from datetime import timedelta

import msgspec
import pytest
from msgspec.structs import replace

from rules.model.api import EvictionResponder, ObjectMeta
from rules.model.policies import (
    AnyPolicy,
    ClusterResponderPolicy,
    ClusterResponderPolicySpec,
    LabelSelector,
    ResponderPolicy,
    ResponderPolicySpec,
    WaitSpec,
    policy_selects_pod,
)
from rules.policy.coverage import (
    coverage_policy_name,
    coverage_spec,
    covers,
    is_coverage_policy,
    is_lifted,
    is_managed_by_gke,
    listed_namespaces,
)
from rules.policy.reading import read_policies
from rules.policy.validation import is_invalid_policy
from rules.rule_parts.installation import Installation
from rules.warnings.policies import admission_warnings, policy_warnings

NAME = coverage_policy_name("usher-controller")
SHOP = {"kubernetes.io/metadata.name": "shop"}
EVERY_POD = LabelSelector()
WAIT = WaitSpec(at_most="1h")
FAILOVER = (EvictionResponder("db.acme.io/failover", 5000),)


def _shared(name: str, spec: ClusterResponderPolicySpec) -> ClusterResponderPolicy:
    return ClusterResponderPolicy(metadata=ObjectMeta(name=name), spec=spec)


def _own(namespace: str, spec: ResponderPolicySpec) -> ResponderPolicy:
    return ResponderPolicy(metadata=ObjectMeta(name=NAME, namespace=namespace), spec=spec)


@pytest.mark.parametrize("labels", [{}, {"usher.dev/no-pod": ""}, {"app": "db"}])
def test_coverage_policy_is_valid_and_selects_no_pod(labels: dict[str, str]) -> None:
    policy = _shared(NAME, coverage_spec({"shop"}))
    assert NAME == "usher-controller-coverage"
    assert is_coverage_policy(policy)
    assert not is_invalid_policy(policy)
    assert not any(policy_warnings(policy, Installation()))
    assert not policy_selects_pod(policy, labels, SHOP)


@pytest.mark.parametrize(
    "policy",
    [
        _shared("test-coverage", ClusterResponderPolicySpec(EVERY_POD, wait=WAIT)),
        _shared("copy", coverage_spec({"shop"})),
        _own("shop", ResponderPolicySpec(coverage_spec({"shop"}).pod_selector)),
    ],
)
def test_similar_policy_of_a_user_is_not_the_coverage_policy(policy: AnyPolicy) -> None:
    assert not is_coverage_policy(policy)


@pytest.mark.parametrize(
    ("policy", "with_waits", "without_waits"),
    [
        (_own("shop", ResponderPolicySpec(EVERY_POD, FAILOVER)), True, True),
        (_own("shop", ResponderPolicySpec(EVERY_POD, wait=WAIT)), True, False),
        (_own("shop", ResponderPolicySpec(EVERY_POD)), False, False),
        (_own("other", ResponderPolicySpec(EVERY_POD, FAILOVER)), False, False),
        (_shared("all", ClusterResponderPolicySpec(EVERY_POD, wait=WAIT)), True, False),
        (_shared("x-controller-surge", ClusterResponderPolicySpec(None, FAILOVER)), False, False),
        (_shared(NAME, coverage_spec({"shop", "other"})), True, True),
        (_shared(NAME, coverage_spec({"other"})), False, False),
    ],
)
def test_which_policies_cover_a_namespace(
    policy: AnyPolicy, *, with_waits: bool, without_waits: bool
) -> None:
    assert covers(policy, "shop", SHOP, has_waits=True) == with_waits
    assert covers(policy, "shop", SHOP, has_waits=False) == without_waits


def test_coverage_policy_is_not_read_as_a_users_and_gets_no_warning() -> None:
    own, copy = (_shared(name, coverage_spec({"shop"})) for name in (NAME, "copy"))
    assert read_policies(ClusterResponderPolicy, msgspec.to_builtins([own, copy])) == (copy,)
    installation = Installation(wait_limit=timedelta())
    assert admission_warnings(own, installation, ()) == []
    assert [each.reason for each in admission_warnings(copy, installation, ())] == ["NothingToDo"]


def test_edited_coverage_policy_lists_no_namespace() -> None:
    spec = coverage_spec({"shop", "bank"})
    assert listed_namespaces(_shared(NAME, spec)) == {"shop", "bank"}
    assert listed_namespaces(_shared(NAME, replace(spec, namespace_selector=None))) == set()
    assert listed_namespaces(_shared(NAME, replace(spec, wait=WAIT))) == set()


def test_namespaces_that_gke_manages() -> None:
    names = ("gke-gmp-system", "gke-managed-cim", "gke-shop")
    assert [is_managed_by_gke(each) for each in names] == [True, True, False]


def test_only_the_value_false_lifts_the_coverage() -> None:
    assert is_lifted({"usher.dev/fail-closed": "false"})
    assert not is_lifted({"usher.dev/fail-closed": "true"})
    assert not is_lifted(SHOP)
