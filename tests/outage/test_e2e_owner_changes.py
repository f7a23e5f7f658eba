"""``keepAvailable`` beside a PDB of 25%, while owners change their workloads during a drain.

Run it with ``-s`` to see each drain's figures.
"""

import re
import shlex
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.cli.check.bed import installed, without_usher
from tests.e2e.waiting import eventually
from tests.gate.tools import KubectlDrain
from tests.outage.history import recording
from tests.outage.owner_changes import CHANGES, ChangingPool, add_pdb, keep_available, play
from tools.generate.rendering import RELEASE

pytestmark = [pytest.mark.e2e, pytest.mark.exhaustive]

TURN_SECONDS = 60
"""A whole workload gives a turn within this time."""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with without_usher() as cluster, installed(cluster, tmp_path_factory.mktemp("usher")) as bed:
        # On a busy machine, a call that times out would be admitted.
        bed.register(lambda _kind, hook: hook | {"timeoutSeconds": 30})
        yield cluster


def test_policy_is_no_worse_than_a_pdb_whatever_the_owner_does(cluster, tmp_path_factory):
    cases = [(name, guard) for name in CHANGES for guard in (keep_available, add_pdb)]
    folders = {case: tmp_path_factory.mktemp("drain") for case in cases}

    def drain(case):
        change, guard = CHANGES[case[0]], case[1]
        pool = ChangingPool(cluster, change.kind, change.replicas)
        guard(pool)
        return play(pool, change, folders[case])

    with ThreadPoolExecutor(len(cases)) as threads:
        outcomes = dict(zip(cases, threads.map(drain, cases), strict=True))

    worse = []
    for name, change in CHANGES.items():
        policy, pdb = outcomes[name, keep_available], outcomes[name, add_pdb]
        print(f"{name}: policy {policy}, PDB {pdb}")
        has_fewer = policy.fewest_ready < pdb.fewest_ready - change.may_delete_later
        if has_fewer or policy.has_reached_limit or policy.seconds > pdb.seconds + TURN_SECONDS:
            worse.append((name, policy, pdb))
    assert worse == []


@pytest.fixture
def _without_scale_permission(cluster):
    path = f"/apis/rbac.authorization.k8s.io/v1/clusterroles/{RELEASE}"
    role = cluster.api("GET", path).body
    del role["metadata"]["resourceVersion"]
    rules = [each for each in role["rules"] if "statefulsets/scale" not in each["resources"]]
    assert len(rules) == len(role["rules"]) - 1
    assert cluster.api("PUT", path, role | {"rules": rules}).ok
    yield
    assert cluster.api("PUT", path, role).ok


@pytest.mark.usefixtures("_without_scale_permission")
def test_without_the_permission_the_printed_command_frees_one_place(cluster, tmp_path):
    pool = ChangingPool(cluster, "statefulsets", 4)
    keep_available(pool)
    with recording(pool) as history:
        pool.evict_last_pod()
        pool.scale(3)
        drain = KubectlDrain(pool.node(0), tmp_path)
        advice = r"a scale-down may be the cause.* kubectl (delete [-\w ]+)"
        command = eventually(lambda: re.search(advice, drain.text), "the drain names a remedy")[1]
        assert len(history.deletion_times) == 1

        cluster.plane.kubectl(*shlex.split(command), check=True)
        drain.wait()
        history.catch_up(pool, "web")
    assert history.fewest_ready["web"] == 2
