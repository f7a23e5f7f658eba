"""Grants allow more than the table of the guard allowed-responders, and end without an outage."""

from datetime import timedelta

import pytest

from cli.command_line.policy_options import PolicyOptions
from rules.admission.prediction import NewPod, pod_settings_digest
from rules.admission.rollouts import rollout_warnings
from rules.evaluate import Validation, evaluate
from rules.model.decode import decode_object, has_controller
from rules.model.facts import NO_FACTS
from rules.model.request import Operation, Request
from rules.pod.responder_lists import OWN_RESPONDERS
from tests.builders.grants import (
    AHEAD,
    CONTROLLER,
    EXPIRED,
    EXPIRING,
    FLUSH,
    GRANTS,
    LEDGER,
    TEAM,
    VALID,
    grant_flags,
    with_owner,
)
from tests.builders.policy_manifests import (
    BACKUP,
    cluster_policy,
    labeled,
    policy,
    requires,
    workload,
)
from tests.builders.rollouts import DENIED_PODS, KINDS, schema_of, template_of, with_new_image

ALL_KINDS = ["Pod", *KINDS, "ResponderPolicy"]
SECOND = timedelta(seconds=1)


def settings(grants=GRANTS, mode="deny"):
    return PolicyOptions(**grant_flags(grants, mode)).policy()


def ledger(kind="Deployment", *, app="ledger", namespace="payments", own=(AHEAD,)):
    if kind == "ResponderPolicy":
        return policy(labeled(app=app), *own, namespace=namespace)
    return workload(kind, name=app, namespace=namespace, own=list(own))


def decoded(document):
    return decode_object(schema_of(document), document)


def write(new, old=None, now=VALID):
    return Request(
        Operation.UPDATE if old else Operation.CREATE,
        now,
        decoded(new),
        decoded(old) if old else None,
        namespace=new["metadata"].get("namespace", ""),
        root=schema_of(new).root,
        has_controller=has_controller(new),
    )


def violations(new, old=None, now=VALID, facts=NO_FACTS, **changes):
    """Return what the webhook reports."""
    request, chosen = write(new, old, now), settings(**changes)
    verdict = evaluate(request, chosen, facts)
    assert not verdict.unanswered
    warnings = rollout_warnings(request, chosen, new, old) if verdict.allowed else ()
    return [*verdict.violations, *warnings]


def modes(*arguments, **keywords):
    return [each.enforcement for each in violations(*arguments, **keywords)]


@pytest.mark.parametrize("kind", ALL_KINDS)
@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({}, []),
        ({"own": [AHEAD, BACKUP]}, []),
        ({"own": [AHEAD | {"priority": 2000}]}, []),
        ({"own": [AHEAD | {"priority": 90001}]}, ["deny"]),
        ({"own": [BACKUP | {"priority": 90000}]}, ["deny"]),
        ({"app": "other"}, ["deny"]),
        ({"namespace": "team-a"}, ["deny"]),
        ({"own": [FLUSH]}, ["deny"]),
        ({"own": [FLUSH], "namespace": "team-a"}, []),
        ({"own": [FLUSH], "namespace": "team-a-jobs"}, []),
        ({"own": [FLUSH | {"priority": 50000}], "namespace": "team-a"}, ["deny"]),
    ],
)
def test_responder_is_allowed_by_the_table_or_by_a_grant(kind, changes, expected):
    assert modes(ledger(kind, **changes)) == expected


def test_grant_needs_all_of_its_labels_and_its_most_specific_key_applies():
    responders = {"*": "1000-100000", "db.acme.io/backup": "1000-2000"}
    grants = {"a": LEDGER | {"podLabels": {"app": "ledger", "tier": ""}, "responders": responders}}
    both = {"app": "ledger", "tier": "", "other": "x"}
    for labels, responder, expected in (
        (both, AHEAD, []),
        (both, BACKUP | {"priority": 90000}, ["deny"]),
        ({"app": "ledger"}, AHEAD, ["deny"]),
    ):
        document = workload(namespace="payments", labels=labels, own=[responder])
        assert modes(document, grants=grants) == expected


@pytest.mark.parametrize(
    ("selector", "is_allowed"),
    [
        (labeled(app="ledger", tier="db"), True),
        (requires("app", "In", "ledger"), True),
        (requires("app", "In", "ledger", "other"), False),
        (requires("app", "NotIn", "ledger"), False),
        (requires("app", "Exists"), False),
        ({}, False),
    ],
)
def test_policy_gets_a_grant_only_if_its_selector_requires_the_labels(selector, is_allowed):
    assert modes(policy(selector, AHEAD, namespace="payments")) == ([] if is_allowed else ["deny"])


@pytest.mark.parametrize(
    ("changes", "hint"),
    [
        ({"app": "x"}, "only in the range 90000-90000, for pods with the labels app=ledger"),
        (
            {"namespace": "team-a", "own": [FLUSH | {"priority": 50000}]},
            'the grant "team-a" allows it only in the range 1000-49999',
        ),
        ({"namespace": ""}, "no grant applies to an object without a namespace"),
        ({"namespace": "shop"}, 'by the cluster\'s key "db.acme.io/*"'),
    ],
)
def test_violation_says_why_a_grant_does_not_apply(changes, hint):
    (violation,) = violations(ledger(**changes))
    assert violation.error.detail.endswith(hint)


@pytest.mark.parametrize("kind", ALL_KINDS)
@pytest.mark.parametrize(
    ("now", "alone", "controlled"),
    [
        (VALID, [], []),
        (EXPIRING, ["warn"], ["warn"]),
        (EXPIRED - SECOND, ["warn"], ["warn"]),
        (EXPIRED, ["deny"], ["warn"]),
    ],
)
def test_end_of_a_grant_denies_only_new_objects_without_a_controller(kind, now, alone, controlled):
    assert modes(ledger(kind), now=now) == alone
    assert modes(with_owner(ledger(kind)), now=now) == controlled
    assert modes(with_owner(ledger(kind), CONTROLLER | {"controller": False}), now=now) == alone
    verb = "expired" if now == EXPIRED else "expires"
    for each in violations(ledger(kind), now=now):
        assert f'grant "ledger-migration", which {verb} at 2027-03-01T23:59:59Z' in str(each.error)


def test_controller_excuses_neither_a_missing_grant_nor_a_template_that_names_one():
    assert modes(with_owner(ledger("Pod")), now=EXPIRED, grants={}) == ["deny"]
    document = ledger()
    template_of(document)["metadata"]["ownerReferences"] = [CONTROLLER]
    assert modes(document, now=EXPIRED) == ["deny"]


def test_malformed_owner_references_name_no_controller():
    assert not has_controller({"metadata": {"ownerReferences": [{"controller": "true"}]}})


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("now", [EXPIRING, EXPIRED])
def test_update_that_keeps_its_list_is_admitted_and_a_rollout_gets_a_warning(kind, now):
    old = ledger(kind)
    assert modes(old, old, now) == []
    (warning,) = violations(with_new_image(old), old, now)
    assert warning.enforcement == "warn"
    assert "ledger-migration" in warning.error.message
    assert DENIED_PODS not in warning.error.message


@pytest.mark.parametrize("kind", [*KINDS, "ResponderPolicy"])
@pytest.mark.parametrize(
    ("now", "expected"), [(VALID, []), (EXPIRING, ["warn"]), (EXPIRED, ["deny"])]
)
def test_changed_list_is_judged_like_a_new_one(kind, now, expected):
    assert modes(ledger(kind, own=[AHEAD, BACKUP]), ledger(kind), now) == expected


@pytest.mark.parametrize("kind", ALL_KINDS)
@pytest.mark.parametrize("now", [VALID, EXPIRED])
def test_only_a_running_pod_may_drop_the_labels_of_its_grant(kind, now):
    relabeled = ledger(kind, app="other")
    relabeled["metadata"]["name"] = ledger(kind)["metadata"]["name"]
    assert modes(relabeled, ledger(kind), now) == ([] if kind == "Pod" else ["deny"])
    assert "deny" not in modes(ledger(kind), relabeled, now)


@pytest.mark.parametrize("is_first", [False, True])
@pytest.mark.parametrize(("until", "expected"), [(None, []), ("2027-03-05", ["warn"])])
def test_grant_that_lasts_longest_counts(is_first, until, expected):
    grants = [("old", LEDGER), ("new", LEDGER | {"until": until})]
    assert modes(ledger(), now=EXPIRED, grants=dict(grants[:: -1 if is_first else 1])) == expected


@pytest.mark.parametrize(
    ("mode", "expected"), [("warn", ["warn"]), ("audit", ["audit"]), ("off", [])]
)
@pytest.mark.parametrize("now", [EXPIRING, EXPIRED])
def test_end_of_a_grant_follows_a_more_lenient_mode(mode, expected, now):
    assert modes(ledger(), now=now, mode=mode) == expected


def test_empty_table_allows_everything_so_that_no_grant_is_needed():
    chosen = PolicyOptions(**grant_flags() | {"allowed_responders": ()}).policy()
    assert not evaluate(write(ledger(), now=EXPIRED), chosen).violations


def with_added(pod, own_count):
    pod["metadata"]["annotations"][OWN_RESPONDERS] = str(own_count)
    return pod


def facts_of(*policies):
    return NewPod(decoded(ledger("Pod")), [decoded(each) for each in policies]).facts


def test_responder_that_a_policy_adds_outlives_its_grant_without_a_lookup():
    pod = with_owner(with_added(ledger("Pod"), 0))
    assert not Validation(write(pod, now=EXPIRED), settings()).needed_lookups()
    assert (modes(pod), modes(pod, now=EXPIRED)) == ([], ["warn"])


def test_responder_that_a_cluster_policy_adds_needs_no_grant():
    pod = with_added(ledger("Pod"), 0)
    assert modes(pod, now=EXPIRED, facts=facts_of(cluster_policy({}, AHEAD))) == []
    assert modes(pod, now=EXPIRED, facts=facts_of()) == ["deny"]


def test_warning_about_a_grant_does_not_hide_a_forged_addition():
    pod = with_added(ledger("Pod", own=[AHEAD, FLUSH]), 1)
    assert Validation(write(pod, now=EXPIRING), settings()).needed_lookups()
    assert modes(pod, now=EXPIRING, facts=facts_of()) == ["warn", "deny"]


def test_only_the_namespaces_of_ending_grants_need_a_search():
    ending = settings().responder_grants.ending_namespaces
    assert ending(VALID) == set()
    assert ending(EXPIRING) == ending(EXPIRED) == {"payments"}


def test_digest_of_the_pods_settings_changes_with_each_grant():
    later = GRANTS | {"ledger-migration": LEDGER | {"until": "2027-03-02"}}
    choices = ({}, {"team-a": TEAM}, GRANTS, later)
    assert len({pod_settings_digest(settings(each)) for each in choices}) == len(choices)


def test_settings_are_equal_if_their_grants_are():
    same, other = settings(dict(reversed(GRANTS.items()))), settings({"team-a": TEAM})
    assert settings() == same != other
    assert hash(settings().responder_grants) == hash(same.responder_grants)
