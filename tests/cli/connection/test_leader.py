"""``usher leader`` accepts only a controller that keeps renewing its Lease."""

import asyncio
from types import SimpleNamespace

import pytest

from cli.connection.running_controller.leader import wait_for_leader
from cluster.failures import NotFound
from drain.objects.key import Key
from tests.fakes.virtual_time import VirtualLoop

_RENEWAL_SECONDS = 2


def renewed(holder, seconds):
    return {"holderIdentity": holder, "renewTime": f"renewal {seconds // _RENEWAL_SECONDS}"}


def leader_with(spec_after):
    """Wait for the leader of a Lease whose spec is a function of the elapsed seconds."""

    async def wait():
        clock = asyncio.get_running_loop().time
        start = clock()

        async def get(*_):
            if (spec := spec_after(clock() - start)) is None:
                raise NotFound("no such Lease")
            return {"spec": spec}

        return await wait_for_leader(SimpleNamespace(get=get), Key("usher-system", "usher"))

    with asyncio.Runner(loop_factory=VirtualLoop) as runner:
        return runner.run(wait())


@pytest.mark.parametrize(
    "before",
    [None, {}, renewed("killed", 0)],
    ids=["no Lease", "released Lease", "Lease of a killed leader"],
)
def test_controller_that_starts_late_is_found(before):
    assert leader_with(lambda seconds: before if seconds < 60 else renewed("new", seconds)) == "new"


@pytest.mark.parametrize(
    "spec_after",
    [
        lambda _: None,
        lambda _: renewed("killed", 0),
        lambda seconds: renewed("old", seconds) if seconds < 5 else renewed("", 5),
        lambda seconds: renewed(f"restart-{seconds // 4}", seconds),
    ],
    ids=["no Lease", "killed leader", "leader of the previous revision", "crash loop"],
)
def test_lease_without_a_running_controller_has_no_leader(spec_after):
    assert leader_with(spec_after) is None
