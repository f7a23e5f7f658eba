"""Whether a PDB also selects other workloads, and when the leader lists its pods again."""

from types import SimpleNamespace

import pytest

from controller.add_ons.keep_available.shared_pdbs import SharedPdbs
from drain.objects.pdb import Pdb
from rules.model.decode import decode_model
from rules.rule_parts.mutation import ApiMode
from tests.fakes.lists import FakeLists, Listed
from tests.wait.parts import DB, WEB, pod_document

OWN, OTHER = pod_document("a"), pod_document("b", DB)
SELECTOR = {"matchLabels": {"tier": "front"}}


class Selected(FakeLists):
    """The pods that a PDB selects, each on its own page."""

    page_size = 1

    def __init__(self, *pods):
        self.pods, self.selectors = pods, []
        self.pdbs = SharedPdbs(SimpleNamespace(cluster=self, mode=ApiMode.AUTO))

    async def answer_list(self, query):
        self.selectors.append(query.selector)
        return Listed(self.pods)

    async def is_shared(self, expected_pods=2, selector=SELECTOR):
        pdb = {"spec": {"selector": selector}, "status": {"expectedPods": expected_pods}}
        return await self.pdbs.is_shared(WEB, decode_model(Pdb, pdb))


@pytest.mark.parametrize(
    ("pods", "expected"),
    [
        ([], False),
        ([OWN], False),
        ([OTHER, OWN], True),
        ([OWN, pod_document("b", DB, state="ended")], False),
    ],
    ids=["no pod", "own", "shared", "ended pod"],
)
async def test_pdb_is_shared_if_it_selects_a_running_pod_of_another_workload(pods, expected):
    selected = Selected(*pods)
    assert [await selected.is_shared() for _ in range(2)] == [expected] * 2
    assert selected.selectors == ["tier=front"]


async def test_own_pdb_is_checked_again_when_its_number_of_pods_changes():
    selected = Selected(OWN)
    assert not await selected.is_shared()
    selected.pods = [OWN, OTHER]
    assert await selected.is_shared(expected_pods=3)


async def test_pdb_stays_shared_while_the_other_pods_are_gone():
    selected = Selected(OWN, OTHER)
    assert await selected.is_shared()
    selected.pods = [OWN]
    assert await selected.is_shared(expected_pods=1)
    assert not await selected.is_shared(selector={"matchLabels": {"app": "web"}})


@pytest.mark.parametrize("end", [SharedPdbs.clear, lambda pdbs: pdbs.forget(WEB)])
@pytest.mark.parametrize(("before", "after"), [([OWN], [OWN, OTHER]), ([OWN, OTHER], [OWN])])
async def test_next_drain_lists_the_pods_again(end, before, after):
    selected = Selected(*before)
    await selected.is_shared()
    end(selected.pdbs)
    selected.pods = after
    assert await selected.is_shared() == (OTHER in after)
