"""The ClusterRole ``usher-drainer`` is exactly enough for drain, evict and status."""

import json
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Final

import pytest

from rules.model.policies import POLICY_API_VERSION
from tests.cli.drain.bed import Bed
from tests.cli.drain.drainer_role import (
    ALL_PERMISSIONS,
    FOR_VOLUMES,
    RULES,
    Permission,
    account_with_rules,
)
from tests.controller.program import prepared_cluster, running
from tests.e2e.times import ago
from tests.e2e.waiting import eventually
from tools.controlplane import Mode

pytestmark = pytest.mark.e2e

LABEL: Final = "pool"
_PARALLEL_RUNS: Final = 3


FOR_HOLDS: Final = [each for each in ALL_PERMISSIONS if each.resource == "evictionholds"]
"""A role that was written for an earlier release lacks these, and must still drain."""
FOR_SURGE: Final = [
    each
    for each in ALL_PERMISSIONS
    if each.resource in ("deployments", "horizontalpodautoscalers", "persistentvolumes")
]
"""Without these, the preflight says only that surge will try; see check/test_e2e_agreement.py."""
FOR_REPLACEMENTS: Final = [
    each
    for each in ALL_PERMISSIONS
    if each.resource
    in (
        "replicasets",
        "statefulsets",
        "jobs",
        "replicationcontrollers",
        "validatingwebhookconfigurations",
    )
]
"""Only pods that have a controller need these."""
FOR_HANGS: Final = [
    each
    for each in ALL_PERMISSIONS
    if each.resource
    in ("mutatingwebhookconfigurations", "services", "csinodes", "nodepools", "configmaps")
    or str(each) == "list persistentvolumeclaims"
]
"""Without these, the preflight says what it could not judge; see check/test_e2e_permissions.py."""
FOR_LEASES: Final = [each for each in ALL_PERMISSIONS if each.resource == "leases"]
"""Either of these finds a Lease that has its default location."""
_OPTIONAL: Final = (
    *FOR_HOLDS,
    *FOR_VOLUMES,
    *FOR_SURGE,
    *FOR_REPLACEMENTS,
    *FOR_HANGS,
    *FOR_LEASES,
)
REQUIRED: Final = [each for each in ALL_PERMISSIONS if each not in _OPTIONAL]


@pytest.fixture(scope="module")
def bed(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Bed]:
    """A node with a pod, and a controller that holds the Lease."""
    with (
        prepared_cluster(Mode.CRD_1_34) as cluster,
        running(cluster, tmp_path_factory.mktemp("rights")) as own,
    ):
        own.wait_for_lead()
        bed = Bed(cluster, {LABEL: "old"})
        bed.create_pod("web-0")
        yield bed


def _output_of(bed: Bed, kubeconfig: Path, *arguments: str) -> str:
    run = bed.run(*arguments, kubeconfig=kubeconfig)
    return run.stdout + run.stderr


def _named(right: Permission) -> str:
    """Return the permission as an error message names it."""
    if right.verb == "request":
        return f'resources: ["{right.resource}"]'
    if right.resource == "pods/eviction":
        return 'resources: ["pods/eviction"]'
    return f"the permission to {right} of API group"


def test_each_missing_permission_fails_and_is_named(bed: Bed) -> None:
    """Permissions take effect in order, so it is enough to wait for the last account's."""
    accounts = {
        right: account_with_rules(bed.cluster, f"lacks-{place}", right.taken_from(RULES))
        for place, right in enumerate(REQUIRED)
    }
    pods = ("-n", bed.users.namespace, "--force", "--dry-run=client")
    others = {
        # The preflight does not need it. A real drain names it before anything is written.
        **{
            str(right): ("drain", bed.node, "--force")
            for right in REQUIRED
            if right.verb == "watch"
        },
        "get nodes": ("drain", bed.node, "--force", "--dry-run=client"),
        "list resourcequotas": ("status", "-n", bed.users.namespace),
        "get pods": ("evict", "web-0", *pods),
    }

    def missing(right: Permission) -> str | None:
        arguments = others.get(
            str(right), ("drain", "-l", f"{LABEL}=old", "--force", "--dry-run=server")
        )
        output = _output_of(bed, accounts[right], *arguments)
        return None if _named(right) in output else f"{right}: {output}"

    with ThreadPoolExecutor(_PARALLEL_RUNS) as pool:
        assert [each for each in pool.map(missing, REQUIRED) if each] == []
    assert bed.intents() == {}
    assert not bed.is_cordoned


def test_missing_permission_on_holds_is_named_and_stops_no_drain(bed: Bed) -> None:
    own = Bed(bed.cluster)
    uid = own.create_pod("db-0", "db.acme.io/failover")["metadata"]["uid"]
    accounts = {
        right.verb: account_with_rules(bed.cluster, f"holds-{right.verb}", right.taken_from(RULES))
        for right in FOR_HOLDS
    }
    assert accounts.keys() == {"get", "list", "watch", "patch", "delete"}
    output = _output_of(
        own, accounts["watch"], "drain", own.node, "--force", "--timeout=3s", "--keep-requests"
    )
    assert "to watch evictionholds" in output, output
    assert own.intents() == {"db-0": "Eviction"}
    hold = {
        "apiVersion": POLICY_API_VERSION,
        "kind": "EvictionHold",
        "metadata": {"name": uid},
        "spec": {"pod": {"name": "db-0", "uid": uid}},
        # Without a caller, the controller would delete it as soon as its request is withdrawn.
        "status": {"phase": "Waiting", "callers": {"jane": ago()}, "lastCallTime": ago()},
    }
    holds = f"/apis/{POLICY_API_VERSION}/namespaces/{own.users.namespace}/evictionholds"
    assert own.cluster.api("POST", holds, hold).ok
    override = ("annotate", "evictionhold", uid, "usher.dev/release=true")
    for verb in ("get", "patch"):
        run = own.cluster.kubectl(own.users.namespace, f"--kubeconfig={accounts[verb]}", *override)
        assert f'cannot {verb} resource "evictionholds"' in run.stderr
    for verb in ("list", "delete"):
        run = own.run("drain", own.node, "--withdraw", kubeconfig=accounts[verb])
        assert (run.returncode, f"to {verb} evictionholds" in run.stderr) == (0, True), run.stderr


def test_missing_permission_on_webhooks_is_named_and_stops_no_drain(bed: Bed) -> None:
    own = Bed(bed.cluster)
    own.create_pod("web-0")
    owner = {
        "apiVersion": "acme.io/v1",
        "kind": "App",
        "name": "web",
        "uid": "u",
        "controller": True,
    }
    own.users.patch(own.users.path("pods", "web-0"), {"metadata": {"ownerReferences": [owner]}})
    (right,) = (each for each in FOR_REPLACEMENTS if each.resource.startswith("validating"))
    account = account_with_rules(bed.cluster, "no-webhooks", right.taken_from(RULES))
    arguments = ("drain", own.node, "--dry-run=client")
    run = eventually(
        lambda: (r := own.run(*arguments, kubeconfig=account)).returncode == 0 and r, "it drains"
    )
    assert "Unknown: whether Usher admits the replacements" in run.stderr
    assert _named(right) in run.stderr


def test_either_permission_on_leases_finds_the_controller(bed: Bed) -> None:
    get, _ = FOR_LEASES
    without_leases = [rule for rule in RULES if rule["resources"] != ["leases"]]
    neither = account_with_rules(bed.cluster, "no-leases", without_leases)
    accounts = [
        account_with_rules(bed.cluster, f"leases-{right.verb}", right.taken_from(RULES))
        for right in FOR_LEASES
    ]

    def leader(account: Path) -> str | None:
        run = bed.run("status", bed.node, "-o", "json", kubeconfig=account)
        return json.loads(run.stdout)["controller"]["leader"] if run.returncode == 0 else None

    for account in accounts:
        eventually(lambda account=account: leader(account), "the leader is found")
    output = _output_of(bed, neither, "drain", bed.node, "--force", "--dry-run=server")
    assert _named(get) in output


def test_drainer_role_is_sufficient_for_drain_evict_and_status(bed: Bed) -> None:
    account = account_with_rules(bed.cluster, "drains", RULES)
    eventually(
        lambda: bed.run("status", bed.node, kubeconfig=account).returncode == 0, "it has its rights"
    )
    bed.create_pod("db-0", "db.acme.io/failover")
    select = ("-l", f"{LABEL}=old", "--force")
    runs = [
        ("drain", *select, "--timeout", "1s"),
        ("drain", *select, "--timeout", "3s", "--keep-requests"),
        ("status", bed.node),
        ("drain", "--withdraw", "-l", f"{LABEL}=old"),
        ("evict", "db-0", "-n", bed.users.namespace, "--force", "--timeout=1s", "--keep-requests"),
        ("evict", "--withdraw", "db-0", "-n", bed.users.namespace),
        ("drain", bed.node, "--force", "--deadline", "1s", "--then-evict"),
    ]
    ended = [bed.run(*arguments, kubeconfig=account) for arguments in runs]
    assert [each.returncode for each in ended] == [1, 1, 0, 0, 1, 0, 0]
    assert "1 request withdrawn" in ended[0].stderr
    output = "".join(each.stdout + each.stderr for each in ended)
    assert "permission" not in output
    assert "Forbidden" not in output
