"""Drains that hang until the user follows the remedy that ``usher check`` prints.

Each scenario builds its workloads in a pool that has one node, which is the first to be drained.
"""

from collections.abc import Callable
from typing import NamedTuple

from tests.cli.check.pools import is_healthy
from tests.e2e.waiting import eventually
from tests.fakes.programs.cloudnative_pg import Database
from tests.fakes.programs.operators import Longhorn, Rook, StandIn, Zalando, name_of, node_of
from tools.generate.check_scene import HOSTNAME, apart, spread


class Scenario(NamedTuple):
    finding: str
    remedy: str
    """A pattern. ``fix`` gets its groups."""
    fix: Callable
    operate: Callable = lambda: None
    """One pass of the operator."""
    drained: int = 1
    """How many nodes are drained, one after the other."""


def _patch(pool, resource, **spec):
    pool.call("PATCH", pool.path(resource, "web"), {"spec": spec})


def _database_scenario(database, remedy, fix, finding="spent-budget"):
    return Scenario(finding, remedy, fix, database.reconcile_and_promote)


def _single_instance(pool):
    database = Database(pool, nodes=pool.nodes[:1])
    pool.add_node()
    return database


def cloudnative_pg_gets_a_standby(pool):
    def fix(instances):
        database.instances = int(instances)

    database = _single_instance(pool)
    return _database_scenario(database, r"set spec.instances: (\d+)", fix)


def cloudnative_pg_drops_its_pdb(pool):
    def fix():
        database.enable_pdb = False

    database = _single_instance(pool)
    return _database_scenario(database, "spec.enablePDB: false", fix)


def unready_standby_is_fixed(pool):
    database = Database(pool, nodes=[pool.nodes[0], pool.add_node()])
    pool.set_ready("db-2", "False")
    return _database_scenario(database, "fix that pod", lambda: pool.set_ready("db-2", "True"))


def _pending_standby(pool):
    database = Database(pool, nodes=pool.nodes[:1], pod=apart("db"))
    database.instances = 2
    database.reconcile()
    return database


def pending_standby_gets_a_node(pool):
    return _database_scenario(_pending_standby(pool), "add a node that fits that", pool.add_node)


def pending_standby_gets_a_cordoned_node(pool):
    node = pool.add_node()
    pool.cordon(node)
    pool.wait_for_scheduler()
    return _database_scenario(_pending_standby(pool), "uncordon one", lambda: pool.uncordon(node))


def standby_leaves_a_cordoned_node(pool):
    database = Database(pool, nodes=[pool.nodes[0], pool.add_node()])
    pool.cordon(pool.nodes[1])
    pool.add_node()
    remedy = "let one standby move to a schedulable node"
    return _database_scenario(
        database, remedy, lambda: database.delete("pods", "db-2"), "operator-budget"
    )


def node_loses_zalandos_readiness_label(pool):
    label = {"lifecycle-status": "ready"}
    pool.label_node(pool.nodes[0], label)
    zalando = Zalando(pool, "db", readiness_label=label)
    pool.add_node(**label)
    return Scenario(
        "operator-budget",
        "node_readiness_label, also remove that label from the node",
        lambda: pool.label_node(pool.nodes[0], dict.fromkeys(label)),
        zalando.reconcile,
    )


def longhorn_volume_gets_a_replica(pool):
    other, longhorn = pool.add_node(), Longhorn(pool)
    longhorn.replicas["data"] = {pool.nodes[0]}
    return Scenario(
        "operator-budget",
        "give each volume a healthy replica on another node",
        lambda: longhorn.replicas["data"].add(other),
        longhorn.reconcile,
    )


def _wait_for_default_pdb(pool, operate):
    eventually(lambda: operate() or "osd" in pool.pdbs(), "Rook restores its default PDB")


def rook_gets_other_osds(pool):
    def operate():
        rook.reconcile()
        rook.remove_recovered_osds()

    def fix():
        for _ in range(2):
            rook.add_osd(pool.add_node())
        _wait_for_default_pdb(pool, operate)

    rook = Rook(pool, [pool.nodes[0], pool.add_node()])
    remedy = "add OSDs on other nodes and remove each drained OSD once Ceph has recovered"
    return Scenario("no-remaining-node", remedy, fix, operate, drained=2)


def ceph_recovers_between_two_nodes(pool):
    def fix():
        pool.uncordon(pool.nodes[0])
        _wait_for_default_pdb(pool, rook.reconcile)

    rook = Rook(pool, [pool.nodes[0], pool.add_node()])
    remedy = "one failure domain at a time, and let Ceph recover"
    return Scenario("operator-budget", remedy, fix, rook.reconcile, drained=2)


def primary_is_switched_by_hand(pool):
    def find_standby():
        return [pod for pod in pool.pods() if is_healthy(pod) and node_of(pod) == other]

    def fix():
        (standby,) = eventually(find_standby, "the standby has moved")
        assert person.label(standby, role="primary")
        assert person.label(primary, role="replica")

    pool.deploy("db", 2, kind="statefulsets")
    person, primary, other = StandIn(pool), pool.pods()[0], pool.add_node()
    assert person.label(primary, role="primary")
    person.create_pdb("primary", {"role": "primary"}, minAvailable=1)
    return Scenario("operator-budget", "switch over yourself", fix)


def unready_replica_is_fixed(pool):
    other = pool.add_node()
    pool.deploy("web", 2, apart("web"))
    pool.add_node()
    (name,) = (name_of(pod) for pod in pool.pods() if node_of(pod) == other)
    pool.set_ready(name, "False")
    pool.budget("web", maxUnavailable=1)
    return Scenario("spent-budget", "fix its unready pods", lambda: pool.set_ready(name, "True"))


def pdb_lets_its_unready_pod_go(pool):
    pool.deploy("web", 1)
    pool.add_node()
    pool.set_ready(name_of(pool.pods()[0]), "False")
    pool.budget("web", maxUnavailable=1)
    return Scenario(
        "spent-budget",
        r"unhealthyPodEvictionPolicy\W+(\w*Allow)",
        lambda value: _patch(pool, "poddisruptionbudgets", unhealthyPodEvictionPolicy=value),
    )


def autoscaler_gets_a_higher_minimum(pool):
    pool.deploy("web", 1)
    pool.add_node()
    pool.autoscale("web", 1, 3)
    pool.budget("web", minAvailable=1)
    return Scenario(
        "spent-budget",
        r"raise the minimum of HorizontalPodAutoscaler/web to (\d+)",
        lambda number: _patch(pool, "horizontalpodautoscalers", minReplicas=int(number)),
    )


def _spread_over_two_nodes(pool):
    """The node selector keeps the other pools' nodes from counting as domains."""
    team = {"team": pool.namespace}
    pool.label_node(pool.nodes[0], team)
    pool.add_node(**team)
    pool.wait_for_scheduler()
    pool.deploy("web", 4, spread("web") | {"nodeSelector": team})
    pool.budget("web", maxUnavailable=1)


def spread_pods_get_a_node(pool):
    _spread_over_two_nodes(pool)
    return Scenario(
        "unschedulable-replacement", "^add a node,", lambda: pool.add_node(team=pool.namespace)
    )


def spread_pods_honor_taints(pool):
    def fix(value):
        _patch(pool, "deployments", template={"spec": spread("web", nodeTaintsPolicy=value)})

    _spread_over_two_nodes(pool)
    return Scenario("unschedulable-replacement", r"set nodeTaintsPolicy: (\w+)", fix)


def pinned_pods_are_moved(pool):
    pool.deploy("web", 2, {"nodeSelector": {HOSTNAME: pool.nodes[0]}})
    pool.budget("web", minAvailable=1)
    moved = {"spec": {"nodeSelector": {HOSTNAME: pool.add_node()}}}
    return Scenario(
        "unschedulable-replacement",
        "move the pods and their data yourself",
        lambda: _patch(pool, "deployments", template=moved),
    )


def bare_pods_are_recreated(pool):
    def create_pods(node):
        for number in range(2):
            metadata = {"name": f"{node}-{number}", "labels": {"app": "web"}}
            spec = {"nodeName": node, "containers": [{"name": "c", "image": "c"}]}
            pool.call("POST", pool.path("pods"), {"metadata": metadata, "spec": spec})

    create_pods(pool.nodes[0])
    other = pool.add_node()
    pool.budget("web", minAvailable=1)
    remedy = "create it again on another node"
    return Scenario("unschedulable-replacement", remedy, lambda: create_pods(other))


SCENARIOS = (
    cloudnative_pg_gets_a_standby,
    cloudnative_pg_drops_its_pdb,
    unready_standby_is_fixed,
    pending_standby_gets_a_node,
    pending_standby_gets_a_cordoned_node,
    standby_leaves_a_cordoned_node,
    node_loses_zalandos_readiness_label,
    longhorn_volume_gets_a_replica,
    rook_gets_other_osds,
    ceph_recovers_between_two_nodes,
    primary_is_switched_by_hand,
    unready_replica_is_fixed,
    pdb_lets_its_unready_pod_go,
    autoscaler_gets_a_higher_minimum,
    spread_pods_get_a_node,
    spread_pods_honor_taints,
    pinned_pods_are_moved,
    bare_pods_are_recreated,
)
