"""``usher check`` and the upgrade guide beside operators, with the real scheduler."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.builders.realistic_cluster import claim
from tests.cli.check.bed import installed, without_usher
from tests.cli.check.pools import ZONE, Pool, is_ready, node_terms
from tests.docs.upgrade_guide import CHECK, UpgradeGuide
from tests.e2e.waiting import eventually, eventually_reach, repeatedly
from tests.fakes.programs.cloudnative_pg import Database
from tests.fakes.programs.operators import KubeVirt, Longhorn, Rook, Zalando, node_of
from tools.generate.check_scene import HOSTNAME, spread

pytestmark = [pytest.mark.e2e, pytest.mark.exhaustive]

INSTANCES = 3
"""With three, CloudNativePG also has a PDB for its standbys."""
OUTCOMES = {
    "web": "evicted",
    "zonal-a": "evicted",
    "zonal-c": "evicted",
    "machine": "evicted",
    "orders": "may-block",
    "billing": "may-block",
    "instance-manager": "may-block",
    "osd-0": "may-block",
    "osd-1": "may-block",
    "quorum": "may-block",
    "dev": "blocked",
    "activator": "blocked",
}


def preferring(node):
    preference = node_terms(HOSTNAME, "In", node)["nodeSelectorTerms"][0]
    terms = [{"weight": 100, "preference": preference}]
    return {
        "affinity": {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": terms}}
    }


def app_of(subject):
    name = subject.rpartition("/")[2]
    return "instance-manager" if name.startswith("instance-manager-") else name


def apps(pods):
    return {pod["metadata"]["labels"]["app"] for pod in pods}


def add_plain_workloads(pool):
    pool.deploy("quorum", 4, spread("quorum"), kind="statefulsets")
    pool.budget("quorum", maxUnavailable=1)
    pool.deploy("web", 2)
    pool.budget("web", maxUnavailable=1)
    for zone in "ac":
        app = f"zonal-{zone}"
        pool.add_volume(app, node_terms(ZONE, "In", pool.zone(zone)))
        volumes = [{"name": "data", **claim(app)["volumes"][0]}]
        pool.deploy(app, 1, {"volumes": volumes}, kind="statefulsets")
    pool.deploy("activator", 1, preferring(pool.nodes[-1]))
    pool.budget("activator", minAvailable="80%")


def wait_until_settled(pool):
    eventually(lambda: all(map(is_ready, pool.pods())), "all pods are ready")
    for name in pool.pdbs():
        pool.wait_for_pdb(name)


def assert_report(pool, report):
    assert {app_of(each["name"]): each["outcome"] for each in report["workloads"]} == OUTCOMES
    findings = {
        (each["name"], app_of(subject)): f"{each['message']} {each['remedy']}"
        for each in report["problems"] + report["notes"]
        for subject in each["subjects"]
    }
    assert findings.keys() == {
        *(("spent-budget", app) for app in ("dev", "activator")),
        *(("operator-budget", app) for app in ("orders", "billing", "instance-manager")),
        *(("operator-budget", app) for app in ("osd-0", "osd-1")),
        ("unschedulable-replacement", "quorum"),
        *(("no-remaining-node", app) for app in ("zonal-c", "osd-0", "osd-1")),
        ("unheld-primary", "orders"),
        ("other-webhook", KubeVirt.WEBHOOK),
    }
    assert "spec.enablePDB: false" in findings["spent-budget", "dev"]
    assert "change the PDB to maxUnavailable: 1" in findings["spent-budget", "activator"]
    assert f"{ZONE}={pool.zone('c')}" in findings["no-remaining-node", "zonal-c"]


@pytest.fixture
def cluster(tmp_path):
    with without_usher() as cluster, installed(cluster, tmp_path):
        yield cluster


def test_check_predicts_a_drain_of_operator_pods_and_the_upgrade_guide_empties_the_pool(
    cluster, tmp_path
):
    pool, guide = Pool(cluster), UpgradeGuide(cluster.plane, tmp_path)
    old = [pool.add_node(zone, pool="old") for zone in "abca"]
    pool.wait_for_scheduler()
    add_plain_workloads(pool)
    # The blockers are on the last node, so that the drain shows that nothing else blocks it.
    single, kubevirt = Database(pool, "admin", name="dev", nodes=old[-1:]), KubeVirt(pool, old[1])
    databases = [single, Database(pool, name="orders", nodes=old[:INSTANCES])]
    zalando, rook = Zalando(pool, "billing", preferring(old[0])), Rook(pool, old[:2])
    new = [pool.add_node(zone, pool="new") for zone in "ab"]
    longhorn = Longhorn(pool)
    wait_until_settled(pool)

    def nodes():
        return [each["metadata"]["name"] for each in pool.call("GET", "/api/v1/nodes")["items"]]

    def reconcile():
        for each in databases:
            each.reconcile_and_promote()
        for each in (kubevirt, zalando, rook, longhorn):
            each.reconcile()
        rook.remove_recovered_osds()
        pool.expire_disruptions(old)

    def check(*flags, exit_code):
        return guide.run(" ".join((CHECK.strip(), *flags)), exit_codes=(exit_code,))

    def pods_on_old_nodes():
        return [pod for pod in pool.pods() if node_of(pod) in old]

    with kubevirt.serving():
        report = json.loads(check("-o json", exit_code=1))
        assert_report(pool, report)
        check(*(f"--ignore {each['name']}" for each in report["problems"]), exit_code=0)
        blocked = set(map(app_of, report["verdict"]["hangs"]))
        added = {rook.add_osd(node) for node in new}

        def count_movable():
            return sum(not apps([pod]) <= blocked for pod in pods_on_old_nodes())

        movable = count_movable()
        with repeatedly(reconcile, pause=0.5), ThreadPoolExecutor(1) as thread:
            upgrade = thread.submit(guide.follow)
            eventually_reach(
                movable,
                lambda: movable if upgrade.done() else movable - count_movable(),
                "all pods but the blockers leave",
            )
            assert not upgrade.done(), upgrade.result()
            assert apps(pods_on_old_nodes()) == blocked == {"dev", "activator"}

            single.enable_pdb = False
            fixed = {"spec": {"minAvailable": None, "maxUnavailable": 1}}
            pool.call("PATCH", pool.path("poddisruptionbudgets", "activator"), fixed)
            upgrade.result()

            assert (nodes(), kubevirt.was_asked) == (new, True)
            down = set(map(app_of, report["verdict"]["goesDown"]))
            assert down == {"zonal-c", "osd-0", "osd-1"}
            eventually(
                lambda: (
                    apps(filter(is_ready, pool.pods())) == (OUTCOMES.keys() - down) | added
                    and apps(pod for pod in pool.pods() if not is_ready(pod)) == {"zonal-c"}
                ),
                "the old OSDs are removed, and only the other reported workload is down",
            )
