"""Today's code reads what the formats 14 and 16 have added. de5e5ba7 is the first release of both.

Format 14 adds three annotations of requests, the hold for a denied replacement, and a last place
that names a pod by its UID. Format 16 adds the denied report of an Eviction, and the settings that
the chart publishes. test_stored_surges.py has format 15.

In requests.jsonl, each pod has a node of its own:

- ``filled``: a request without a UID has evicted the pod.
- ``drained``: ``usher drain --force`` waits for a responder.
- ``denied-0``: the gate holds a pod whose list has a reserved priority.
- ``shared-0``: a StatefulSet's only pod goes last, after a held pod of another namespace.
- ``reported``: the webhook has denied a responder's first heartbeat.

The webhook configuration is in objects.jsonl, with the annotation that the chart renders if
``webhook.allowedResponders`` is ``ALLOWED_RESPONDERS``.
"""

import asyncio
from datetime import timedelta

import pytest
import yaml

from cli.audit.options import AuditOptions
from cli.connection.published_settings import published_settings
from cluster.installation.registration.webhooks import ADMISSION_SETTINGS, WebhookConfiguration
from cluster.resources import VALIDATING_CONFIGURATIONS
from controller.eviction.planning.extensions import PlanningOptions
from rules.model.api import Eviction, EvictionRequest
from rules.model.decode import decode_model
from rules.model.hold_record import EvictionHold
from rules.model.lifecycle.delete_options import requested_annotations
from rules.model.lifecycle.denied_reports import denying_rule
from rules.model.lifecycle.request_metadata import SKIP_REPLACEMENT_CHECK
from rules.model.lifecycle.turns import find_active_responder
from rules.rule import Enforcement
from rules.rule_parts.grants import PriorityRange
from rules.text.formats import is_uuid
from tests.builders.served_objects import NAMESPACE
from tests.chart.parameters import parsed
from tests.compat.recorded_cluster import CALLER, Snapshot, pod_of
from tests.compat.recorded_objects import stored
from tests.compat.recorded_workloads import RETRY_SECONDS, Drain
from tests.controller.add_ons.cluster_autoscaler.simulated import in_virtual_time, usher
from tools.generate.rendering import render

SNAPSHOT = Snapshot.load("de5e5ba7/requests.jsonl")
ALLOWED_RESPONDERS = {"db.acme.io/*": "1000-49999", "*": "1000-2000"}


def recorded(model, pod):
    documents = (each for each in SNAPSHOT.documents() if each["kind"] == model.__name__)
    (document,) = (each for each in documents if pod_of(each) == pod)
    return decode_model(model, document)


@in_virtual_time
@pytest.mark.parametrize("has_annotation", [True, False])
async def test_only_its_annotation_keeps_a_finished_request_past_the_ttl(has_annotation):
    drain = Drain(SNAPSHOT, "filled")
    requests = drain.world.store.requests
    if not has_annotation:
        with drain.world.change():
            del requests["filled"]["metadata"]["annotations"]
    async with usher(drain.world, extras=PlanningOptions(request_ttl=timedelta(minutes=1))):
        await asyncio.sleep(timedelta(minutes=30).total_seconds())
        assert ("filled" in requests) == has_annotation


def test_request_of_a_forced_drain_still_skips_the_replacement_check():
    request = recorded(EvictionRequest, "drained")
    assert requested_annotations([request]) == {SKIP_REPLACEMENT_CHECK: "true"}


@in_virtual_time
async def test_uncordon_withdraws_the_stored_request_of_a_drain():
    drain = Drain(SNAPSHOT, "drained")
    requests = drain.world.store.requests
    (name,) = requests
    async with usher(drain.world):
        await asyncio.sleep(RETRY_SECONDS)
        assert requests[name]["spec"]["intent"] == "Eviction"
        drain.world.cordon(f"drained.{NAMESPACE}", is_cordoned=False)
        await asyncio.sleep(timedelta(minutes=1).total_seconds())
        assert requests[name]["spec"]["intent"] == "Withdrawn"


@in_virtual_time
async def test_pod_with_a_denied_replacement_stays_held_until_it_is_released():
    drain = Drain(SNAPSHOT, "denied")
    uid = drain.uids["denied-0"]
    drain.world.serve(VALIDATING_CONFIGURATIONS.name)
    drain.world.put(VALIDATING_CONFIGURATIONS.name, "usher-pods", webhooks=[{}])
    async with usher(drain.world) as drain.gate:
        await asyncio.sleep(RETRY_SECONDS)
        assert drain.world.hold_status(uid)["phase"] == "Waiting"
        denial = await drain.gate.answer(CALLER, "denied-0", uid)
        assert denial["message"].startswith("Usher would deny the pod's replacement")
        drain.world.override(uid)
        await asyncio.sleep(RETRY_SECONDS)
        assert await drain.admits("denied-0")


def test_last_place_keeps_the_uid_of_a_pod_in_another_namespace():
    status = recorded(EvictionHold, "shared-0").status
    assert is_uuid(status.workload.last.after)
    assert status.workload.last.limit_time == status.limit_time


def test_denied_report_keeps_its_rule():
    eviction = recorded(Eviction, "reported")
    turn = find_active_responder(eviction.status)
    assert denying_rule(eviction, turn) == "responder-identity"


def published_configuration():
    (configuration,) = stored("de5e5ba7", "ValidatingWebhookConfiguration")
    return configuration


def test_published_settings_give_the_same_admission():
    configuration = decode_model(WebhookConfiguration, published_configuration())
    admission = published_settings([configuration]).policy()
    assert admission.installation.pod_policies
    assert admission.installation.surge is None
    assert admission.enforcement["allowed-responders"] == Enforcement.DENY
    assert admission.allowed_responders == {
        "db.acme.io/*": PriorityRange(1000, 49999),
        "*": PriorityRange(1000, 2000),
    }


def test_published_settings_are_accepted_whole_as_a_configuration_file(tmp_path):
    file = tmp_path / "cluster.yaml"
    file.write_text(published_configuration()["metadata"]["annotations"][ADMISSION_SETTINGS])
    options = AuditOptions.model_validate(parsed(["audit", "--config", str(file)])[1])
    assert options.policy().allowed_responders.keys() == ALLOWED_RESPONDERS.keys()


def test_stored_value_gives_the_same_table_of_allowed_responders():
    def table(configuration):
        settings = configuration["metadata"]["annotations"][ADMISSION_SETTINGS]
        return yaml.safe_load(settings)["allowed-responders"]

    rendered = render({"webhook": {"allowedResponders": ALLOWED_RESPONDERS}})
    current = rendered.one("ValidatingWebhookConfiguration", "usher")
    assert table(current) == table(published_configuration())
