"""Changes of chart values on a running release with one replica, while clients keep calling.

Each case upgrades to entries of ``MATRIX`` and then undoes that. An answer that is the same before
and after a change must stay the same during it, and ``helm test`` must agree with the clients. A
change that is documented to cause errors must still lose no pod. The test's kubelet ignores images,
NetworkPolicies and ``hostNetwork``, so those values only cause a rollout.

A run takes two changes that have lost pods, and draws a few pairs of entries.
``USHER_VALUE_CHANGES=all`` runs every entry once, except the two that need cert-manager.
``USHER_VALUE_CHANGES=url+surge,audit`` runs those two cases.
"""

import json
import os
import random
from collections.abc import Callable
from typing import NamedTuple

import pytest

from tests.chart.clients import ENFORCED, Answer, Clients, count_codes
from tests.chart.cluster import CHART, NAMESPACE, RELEASE, Result, running_cluster
from tests.chart.holds import Pods
from tests.chart.live_matrix import CANNOT_RUN, merged, prepare_entries
from tests.chart.matrix import MATRIX
from tests.chart.release import Release
from tests.chart.released import RELEASED
from tests.e2e.waiting import eventually
from tests.needs import needs_program
from tests.patience import PATIENCE
from tools.controlplane import Mode
from tools.generate.rendering import complete

pytestmark = [pytest.mark.e2e, pytest.mark.exhaustive, needs_program("openssl")]

_BASE = {
    "replicas": 1,
    "probes": {
        "startup": {"periodSeconds": 1, "failureThreshold": 120},
        "readiness": {"periodSeconds": 1, "failureThreshold": 30},
    },
    "webhook": {"drainSeconds": 3},
    # Long timeouts, so that a loaded machine fails no call.
    "registration": {each: {"timeoutSeconds": 15} for each in ("gate", "validating", "mutating")},
}
_DENIALS = {403, 429, 500}
_PAIRS = 2
_FULL_RUN_GROUP = 7
"""Entries in one change when all of them run."""
_ALWAYS = ("host-network", "secret-with-its-ca")
"""Two changes that have lost pods."""

_NOT_HOLDING = {"audit", "gate", "no-gate"}
_UNREACHABLE = {"secret", "client-ca"}
"""The API server lacks the CA of the first, and a client certificate for the second."""
_REROUTING = {"url", "webhook", "secret", "secret-with-its-ca", "pods-of-ours"}
"""The gate fails closed during these changes. It does not during their rollback."""
_BRIEF_ERRORS = {*_REROUTING, "fail-closed", "rights-of-ours", "no-gate", "no-guards"}
"""The manual says that calls fail during these changes. They must still lose no pod."""
_ALONE = {*_ALWAYS, *_NOT_HOLDING, *_UNREACHABLE, *_BRIEF_ERRORS, "one-replica"}
"""These would hide a fault of another entry. The last one recreates its pod in every rollout."""
_REMOVALS = ("no-controller", "no-metrics", "no-pods", "nothing-mutates")
"""The chart rejects these beside the entries that need what they remove, so they form one case."""


def _cases() -> list[tuple[str, ...]]:
    dice = random.Random(os.environ["USHER_TEST_SEED"])
    names = sorted(MATRIX.keys() - {*_ALONE, *_REMOVALS, *CANNOT_RUN})
    dice.shuffle(names)
    always = [(name,) for name in _ALWAYS]
    others = [*((name,) for name in sorted(_ALONE - set(_ALWAYS))), _REMOVALS]
    wanted = os.environ.get("USHER_VALUE_CHANGES")
    if wanted == "all":
        return [*always, *_groups(names, _FULL_RUN_GROUP), *others]
    if wanted:
        return [tuple(case.split("+")) for case in wanted.split(",")]
    return [*always, *_groups(names, 2)[:_PAIRS], dice.choice(others)]


def _groups(names: list[str], size: int) -> list[tuple[str, ...]]:
    """Group the entries so that none overrides a value of another."""
    groups: list[list[str]] = []
    for name in names:
        fitting = (
            group
            for group in groups
            if len(group) < size and all(_agree(name, other) for other in group)
        )
        if group := next(fitting, None):
            group.append(name)
        else:
            groups.append([name])
    return [tuple(group) for group in groups]


def _agree(one: str, other: str) -> bool:
    return merged(MATRIX[one], MATRIX[other]) == merged(MATRIX[other], MATRIX[one])


class Change(NamedTuple):
    """The clients' answers around one Helm command."""

    before: dict[str, int]
    during: dict[str, list[Answer]]
    after: dict[str, int]

    def wrong_answers(self, *, allow_errors: bool = False) -> dict[tuple[str, int], str]:
        """Return a message for each client and each code that it should not have got."""
        return {
            (client, answer.code): answer.message
            for client, answers in self.during.items()
            for answer in answers
            if self._is_wrong(client, answer.code, allow_errors=allow_errors)
        }

    def _is_wrong(self, client: str, code: int, *, allow_errors: bool) -> bool:
        ends = {self.before[client], self.after[client]}
        if code == 201:
            return ends <= _DENIALS
        return len(ends) == 1 and code not in ends and not allow_errors


class Site:
    """A release under traffic."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.upgrade({})
        eventually(self._is_rolled_out, "Usher runs")
        self.entries = prepare_entries(cluster)
        self.clients = Clients(cluster)

    def upgrade(self, values, chart=CHART) -> Result:
        flags = ["--install", "--create-namespace", self._values_flag(values)]
        if values.get("certificates", {}).get("existingSecret", {}).get("caBundle"):
            flags.append("--force-conflicts")  # the certificate agent owns caBundle
        return self.cluster.helm("upgrade", RELEASE, str(chart), *flags)

    def upgrade_with_conflict(self, values) -> Result:
        """Omit ``--force-conflicts``. Helm replaces the pods, but not ``caBundle``."""
        result = self.cluster.helm(
            "upgrade", RELEASE, str(CHART), self._values_flag(values), check=False
        )
        assert "conflict" in result.errors
        return result

    def _values_flag(self, values) -> str:
        file = self.cluster.folder / "values.json"
        file.write_text(json.dumps(complete(merged(_BASE, values))))
        return f"--values={file}"

    def roll_back(self) -> Result:
        return self.cluster.helm("rollback", RELEASE)

    def change(self, command: Callable[[], Result], expected: dict[str, int]) -> Change:
        """Run a Helm command, and wait for its rollout and the ``expected`` codes."""
        before = self.clients.codes()
        with self.clients.calling() as during:
            command()
            eventually(self._is_rolled_out, "the rollout ends", patience=3 * PATIENCE)
            eventually(lambda: all(during.values()), "each client has called")
        print(count_codes(during))
        return Change(before, during, self._wait_for_codes(expected))

    def passes_helm_test(self) -> bool:
        result = self.cluster.helm("test", RELEASE, "--timeout=5m", check=False)
        return result.status == 0

    def _wait_for_codes(self, expected: dict[str, int]) -> dict[str, int]:
        """API servers and other replicas learn of a change through watches."""
        seen = {}

        def are_expected() -> bool:
            seen.update(self.clients.codes())
            return expected.items() <= seen.items()

        try:
            eventually(are_expected, f"the clients get {expected}")
        except AssertionError as error:
            raise AssertionError(f"{error}, but got {seen}") from None
        return seen

    def _is_rolled_out(self) -> bool:
        path = f"/apis/apps/v1/namespaces/{NAMESPACE}/deployments"
        deployments = self.cluster.call("GET", path)["items"]
        wanted = sum(each["spec"]["replicas"] for each in deployments)
        has_no_old_pod = len(self.cluster.pods("pod-template-hash")) == wanted
        return has_no_old_pod and all(map(_is_up_to_date, deployments))


def _is_up_to_date(deployment) -> bool:
    status, wanted = deployment["status"], deployment["spec"]["replicas"]
    is_seen = status.get("observedGeneration") == deployment["metadata"]["generation"]
    return is_seen and status.get("updatedReplicas") == status.get("readyReplicas") == wanted


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with running_cluster(Mode.CRD_1_34, tmp_path_factory.mktemp("values")) as cluster:
        yield Site(cluster)


def _expected_codes(names: set[str]) -> dict[str, int]:
    if names & _UNREACHABLE:
        return {"write": 500}
    return {**ENFORCED, "held": 404, "protected": 201} if names & _NOT_HOLDING else ENFORCED


@pytest.mark.parametrize("case", _cases(), ids="+".join)
def test_change_of_values_and_its_undoing_keep_the_answers(site, case):
    names, values = set(case), merged(*(site.entries[name] for name in case))
    undo = (lambda: site.upgrade({})) if names & _REROUTING else site.roll_back
    site.clients.hold_new_pod()
    try:
        there = site.change(lambda: site.upgrade(values), _expected_codes(names))
        has_passed = site.passes_helm_test()
    finally:
        back = site.change(undo, {"protected": 429, "write": 201})
        if names & _REROUTING:
            site.upgrade({})  # the gate fails open again

    allow_errors = bool(names & _BRIEF_ERRORS)
    assert there.before == ENFORCED
    assert there.wrong_answers(allow_errors=allow_errors) == {}
    assert back.wrong_answers(allow_errors=allow_errors) == {}
    assert has_passed == (there.after["write"] == 201)


@pytest.fixture
def without_coverage(site):
    """Leave the protection of pods to the gate's failurePolicy alone."""
    pods = Pods(site.cluster, "shop")
    pods.set_fail_closed("false")
    yield
    pods.set_fail_closed("true")


@pytest.mark.usefixtures("without_coverage")
@pytest.mark.parametrize("does_fail", [True, False], ids=["failed", "successful"])
def test_manuals_three_steps_lose_no_pod_if_the_second_is_rolled_back(site, does_fail):
    """The chart's own switch to ``Fail`` covers neither a failed upgrade nor a rollback."""
    closed = {"registration": {"gate": {"failurePolicy": "Fail"}}}
    changed = merged(closed, site.entries["secret-with-its-ca"])
    site.clients.hold_new_pod()
    with site.clients.calling() as answers:
        site.change(lambda: site.upgrade(closed), ENFORCED)
        if does_fail:
            site.change(lambda: site.upgrade_with_conflict(changed), {"protected": 500})
        else:
            site.change(lambda: site.upgrade(changed), ENFORCED)
        site.change(site.roll_back, ENFORCED)
        assert site.passes_helm_test()
        site.change(lambda: site.upgrade({}), ENFORCED)

    codes = count_codes(answers)
    assert codes["protected"].keys() == {429, 500}
    assert codes["held"].keys() <= _DENIALS
    assert Release(site.cluster).webhooks()["gate.usher.dev"]["failurePolicy"] == "Ignore"


def test_upgrade_from_the_last_released_chart_and_its_rollback_keep_the_answers(site):
    """Only the chart is old. test_e2e_held_pods.py runs the released code."""
    site.cluster.helm("uninstall", RELEASE)
    site.change(lambda: site.upgrade({}, RELEASED[-1]), {"protected": 429, "write": 201})
    site.clients.hold_new_pod()
    for command in (lambda: site.upgrade({}), site.roll_back):
        change = site.change(command, ENFORCED)
        assert (change.before, change.wrong_answers()) == (ENFORCED, {})
