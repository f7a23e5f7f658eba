"""What the upstream controller finds when it starts, or can write again."""

import pytest

from rules.model.lifecycle.request_metadata import CALL_TIME_ANNOTATION, evict_request_name
from tests.e2e.waiting import eventually
from tests.fakes.programs.upstream_stand_in import answering_the_probe
from tests.gate.scene import controlled, gated
from tests.upstream.scene import POD
from tests.upstream.switches import SlowPod, miss_deadlines, outlast_webhook_outage
from tools.controlplane import Mode
from tools.generate.rendering import NAMESPACE

pytestmark = pytest.mark.e2e


@pytest.fixture(scope="module", params=[Mode.CRD_1_30], ids=str)
def bed(request, tmp_path_factory):
    with (
        gated(request.param) as (cluster, webhook),
        controlled(cluster, tmp_path_factory.mktemp("controller")),
    ):
        yield cluster, webhook


@pytest.fixture
def cluster(bed):
    return bed[0]


def test_usher_withdraws_its_expired_requests_and_names_the_others(cluster):
    for subject in miss_deadlines(cluster):
        assert len(subject.list("evictions")) == 1


@pytest.mark.parametrize("is_abandoned", [False, True], ids=["given-up", "abandoned"])
def test_run_without_a_deadline_does_not_inherit_an_expired_one(cluster, is_abandoned):
    subject = SlowPod(cluster)
    if is_abandoned:
        subject.abandon_expired_request()
    else:
        assert subject.start_evict("--deadline=2s").wait().code == 1
    second = subject.start_evict()
    try:
        subject.wait_for_turn(POD, number=2)
        subject.respond()
        assert second.wait().code == 0, second.output
    finally:
        second.stop(patience=0)


def test_then_evict_flag_keeps_renewing_its_request_while_a_pdb_blocks_the_pod(cluster):
    subject = SlowPod(cluster)
    subject.patch(subject.path("pods", POD), {"metadata": {"labels": {"app": "db"}}})
    subject.create_budget("db", {"app": "db"})
    run = subject.start_evict("--deadline=1s", "--then-evict")
    name = evict_request_name(subject.pod["metadata"]["uid"])

    def is_renewed():
        request = subject.wait_for_reason("evictionrequests", name, "DeadlineExceeded")
        return CALL_TIME_ANNOTATION in request["metadata"]["annotations"]

    try:
        eventually(is_renewed, "the command renews its request")
        subject.delete("poddisruptionbudgets", "db")
        assert run.wait().code == 0, run.output
    finally:
        run.stop(patience=0)


@pytest.mark.exhaustive
def test_usher_yields_to_the_upstream_controller_again_after_a_webhook_outage(bed):
    cluster, webhook = bed
    with answering_the_probe(cluster, NAMESPACE):
        outlast_webhook_outage(cluster, webhook)
