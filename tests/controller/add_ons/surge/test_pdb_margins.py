"""Which pods of a scale-down count against which PDB."""

from controller.add_ons.surge.model import FIRST_TO_GO, PdbMargin, ReplacementPhase
from controller.add_ons.surge.pdbs import violated_pdb
from tests.controller.add_ons.surge.planner_scenes import converge, surging


def test_violated_pdb_blocks_only_the_removal_of_its_own_pods():
    margins = [
        PdbMargin("canary", healthy={"canary-1"}, desired=2),
        PdbMargin("web", healthy={"web-1", "web-2"}, desired=1),
    ]
    assert violated_pdb(margins, {"web-1"}) == ""
    assert violated_pdb(margins, {"web-1", "web-2"}) == "web"
    assert violated_pdb(margins, {"web-1", "canary-1"}) == "canary"


def test_requested_pod_leaves_before_a_surplus_pod_if_the_pdb_allows_only_one():
    world = surging(2, "web-1", "web-2", max_surge=2)
    world.make_ready()
    world.step()
    assert world.surge.pod_uids(ReplacementPhase.LEAVING) == {"web-1", "web-2"}

    del world.turns["web-2"]
    world.pdb = (3, 0)
    world.settle()
    # The ReplicaSet could delete any of the pods with the lowest cost.
    assert [name for name, pod in world.pods.items() if pod.cost == FIRST_TO_GO] == ["web-1"]
    converge(world)
    assert set(world.pods) == {"web-2", "web-3", "web-4"}

    world.pdb = (2, 0)
    converge(world)
    assert (set(world.pods), world.surge) == ({"web-2", "web-3"}, None)
