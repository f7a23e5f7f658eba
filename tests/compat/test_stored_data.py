"""Data that the released versions stored is still read in full.

export.jsonl and objects.jsonl come from each release's controller and commands on a real API
server, with the Secret's private keys removed. The surge ConfigMap and the recording of 8649b1b
come from its encoders, and the gate Secret of 72d18a9 from its chart. 364830d wrote no recordings;
it replayed plain AdmissionReviews.

holds.jsonl of 05c503a4 is one cordoned node with five held pods, their policies, requests and
Eviction. That of 472f305a is described in test_stored_holds.py, the later ones in
test_stored_drains.py, workloads.jsonl in test_stored_workloads.py, and requests.jsonl in
test_stored_requests.py. The generated gate secrets are replaced by a value of the same format.

760a0b45 and later releases ran beside the imitation of KEDA in the tests of surge, and with the
upstream controller's ClusterRole but without that controller, so their probes are unanswered.

The package ``recorder`` wrote the files of 6dac9bea, which ran with ``--common-labels``.
"""

import base64
import json
import re
from datetime import timedelta
from unittest.mock import AsyncMock, Mock

import jsonschema_rs
import pytest
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec

from certs import contents, gate_secret
from certs.store import SecretStore
from cli.connection.controller_settings import read_controller_settings
from cli.connection.leadership import read_leader_status
from cli.crd import definitions
from cli.drain import client
from cluster.admission.lookups import LookupClient
from cluster.installation.upstream import UpstreamState
from cluster.leases.controller_lease import RATE_LIMITS_ANNOTATION, annotation
from cluster.resources import CONFIG_MAPS
from controller.add_ons.gate_requests.planning import (
    IDLE_TIMEOUT,
    WithdrawalCause,
    plan_gate_request,
)
from controller.add_ons.node_health.planning.token_bucket import StoredBuckets, from_lease_state
from controller.add_ons.surge.store import SurgeStore
from controller.eviction.planning.conditions import parse_requested_deadline
from controller.eviction.planning.restoration import decode_backup_object, plan_restoration
from controller.evictor.planning import AttemptResult, recover_attempts
from controller.upstream.probe import UpstreamProbe
from drain.hold.limits import decide_wait
from drain.hold.phases import HoldInputs, decide_hold
from drain.hold.pod_view import waiting_pod
from drain.hold.requests import first_hold
from drain.objects.key import Key
from rules.model.api import Eviction, EvictionRequest
from rules.model.decode import KIND_SCHEMAS, decode_model, decode_object
from rules.model.hold_record import HOLD_KIND, Clocks, EvictionHold
from rules.model.lifecycle.delete_options import requested_options
from rules.model.lifecycle.request_metadata import AUTOSCALER_ANNOTATION
from rules.model.lifecycle.states import condition_of
from rules.model.policies import ClusterResponderPolicy, ResponderPolicy, selector_matches
from rules.policy.conditions.condition import WaitingPod
from rules.text.times import parse_time
from tests.compat import LAST_RELEASE, RELEASED, RELEASES, every_release
from tests.compat.recorded_objects import assert_nothing_lost, lines, stored
from tests.fakes.keda_cluster import KedaWorld
from tests.fakes.surge_cluster import NAMESPACE, STATE_CONFIG_MAP, Leader
from tools.generate.rendering import render
from webhook.gate.progress import read_gate_request


@every_release
def test_custom_resources_match_the_crds_and_decode_in_full(release):
    versions = {crd["spec"]["names"]["kind"]: crd["spec"]["versions"] for crd in definitions()}
    cluster_policies = ["ClusterResponderPolicy"] if release in RELEASES[2:] else []
    for kind in ("EvictionRequest", "Eviction", "ResponderPolicy", *cluster_policies):
        for document in stored(release, kind):
            group, version = document["apiVersion"].split("/")
            (served,) = (each for each in versions[kind] if each["name"] == version)
            jsonschema_rs.validate(served["schema"]["openAPIV3Schema"], document)
            document["metadata"].pop("managedFields", None)  # recorded for the upstream probe
            assert_nothing_lost(
                document, decode_object(KIND_SCHEMAS[group, version, kind], document)
            )


@every_release
def test_export_passes_the_audit_and_restores_its_open_requests(usher, release):
    (lease,) = stored(release, "Lease")
    run = usher("audit", RELEASED / release / "export.jsonl", "--now", lease["spec"]["renewTime"])
    assert run.exit_code == 0, run.stdout
    created = {
        each.key.name: each.create for each in plan_restoration(lines(release, "export.jsonl"))
    }
    for name in ("db", "web"):
        (request,) = (
            each for each in stored(release, "EvictionRequest") if each["metadata"]["name"] == name
        )
        assert created[name]["spec"] == request["spec"]
        assert created[name]["metadata"]["labels"] == {"team": "a"}
        assert created[name]["metadata"]["annotations"] == {"note": "kernel upgrade"}


@every_release
def test_evictor_resumes_its_retry_count(release):
    (eviction,) = stored(release, "Eviction", "web")
    (report,) = eviction["status"]["responders"]
    attempts = recover_attempts(decode_backup_object(eviction))
    assert attempts.count == int(re.search(r"\d+", report["message"])[0])
    assert attempts.answer is AttemptResult.REFUSED
    assert attempts.words.startswith("Cannot evict pod")


def test_exceeded_deadline_is_read_from_the_condition():
    (request,) = stored("8649b1b", "EvictionRequest", "late")
    (eviction,) = stored("8649b1b", "Eviction", "late")
    failed = condition_of(decode_backup_object(eviction).status.conditions, "Failed")
    assert parse_requested_deadline(failed) == parse_time(
        request["metadata"]["annotations"]["usher.dev/deadline"]
    )


def test_gate_request_is_kept_until_it_is_abandoned():
    (document,) = stored("8649b1b", "EvictionRequest", "gate-")
    request = decode_backup_object(document)
    created = request.metadata.creation_timestamp
    waiting = plan_gate_request(
        request, created + timedelta(minutes=2), IDLE_TIMEOUT, node_state=None
    )
    assert (waiting.cause, waiting.node) == (None, "a")
    assert (
        plan_gate_request(request, created + IDLE_TIMEOUT, IDLE_TIMEOUT, node_state=None).cause
        is WithdrawalCause.SILENCE
    )


def gate_request(pod):
    requests = stored("72d18a9", "EvictionRequest", "gate-")
    (document,) = (each for each in requests if each["spec"]["target"]["pod"]["name"] == pod)
    return decode_backup_object(document)


def test_stored_gate_requests_keep_their_queue_time_blocker_and_slot_offer():
    called = parse_time("2026-12-25T19:59:29Z")
    started, blocked, offered = (
        read_gate_request(gate_request(pod)) for pod in ("queue-0", "queue-1", "offer-1")
    )
    assert (started.stands, started.queued_time) == (True, None)
    assert (blocked.stands, blocked.queued_time, blocked.has_offer) == (False, called, False)
    assert blocked.blocker == "PodDisruptionBudget queue allows no further disruption"
    assert (offered.stands, offered.queued_time, offered.has_offer) == (False, called, True)


def test_stored_gate_request_keeps_its_call_times_and_autoscaler_annotation():
    request = gate_request("queue-0")
    own = read_gate_request(request)
    digests = [key for key in request.metadata.annotations if key.startswith("usher.dev/caller-")]
    assert list(own.callers) == digests
    assert own.last_eviction_call_time("admin") == parse_time("2026-12-25T19:59:28Z")
    assert own.last_eviction_call_time("another") is None
    assert AUTOSCALER_ANNOTATION in request.metadata.annotations


def test_descheduler_request_keeps_its_delete_options():
    request = gate_request("background")
    assert read_gate_request(request).is_background
    assert requested_options([request]).grace_period_seconds == 7


@pytest.mark.parametrize(
    ("kind", "labels", "until"),
    [
        ("ResponderPolicy", {"app": "runner", "busy": "true"}, "2026-12-26T00:00:00Z"),
        ("ResponderPolicy", {"app": "runner"}, "2026-12-25T20:30:00Z"),
        ("ClusterResponderPolicy", {"tier": "batch"}, "2026-12-26T01:00:00Z"),
    ],
    ids=["while", "minAge", "windows"],
)
def test_stored_wait_policy_holds_a_pod_as_long_as_in_the_release_that_stored_it(
    kind, labels, until
):
    (document,) = stored("72d18a9", kind)
    policy = decode_object(KIND_SCHEMAS["usher.dev", "v1alpha1", kind], document)
    now = parse_time("2026-12-25T20:00:00Z")
    decision = decide_wait(
        WaitingPod(now, labels, [policy]), Clocks(now, now), timedelta(days=1), now
    )
    assert decision.until == parse_time(until)


def test_chart_keeps_the_name_and_key_of_the_gate_secret():
    (secret,) = stored("72d18a9", "Secret", "gate")
    value = base64.b64decode(secret["data"]["secret"]).decode()
    chart = render({"registration": {"gate": {"secret": value}}})
    assert chart.one("Secret", secret["metadata"]["name"])["data"] == secret["data"]


@every_release
def test_lease_keeps_its_leader_pause_and_rate_limits(release):
    (lease,) = stored(release, "Lease")
    state = read_leader_status(Key("", ""), lease, parse_time(lease["spec"]["renewTime"]))
    assert state.leader == lease["spec"]["holderIdentity"]
    if release in RELEASES[:3]:  # later ones ran without node health, whose format is unchanged
        budgets = json.loads(annotation(lease, RATE_LIMITS_ANNOTATION))
        assert_nothing_lost(budgets, decode_model(StoredBuckets, budgets))
        zones = from_lease_state(decode_model(StoredBuckets, budgets))
        assert len(zones) == (2 if release == "72d18a9" else 1)
    if release == "364830d":
        assert state.pause is None
    else:
        assert state.pause.reason == "storage incident"
        assert state.pause.since == parse_time(annotation(lease, "usher.dev/paused-time"))


def test_lease_with_the_clock_error_of_0_10_keeps_its_leader_pause_and_settings():
    (lease,) = lines("cb082fc9", "clock-jump.jsonl")
    assert annotation(lease, "usher.dev/clock-error-seconds") == "599"
    key = Key(lease["metadata"]["namespace"], lease["metadata"]["name"])
    state = read_leader_status(key, lease, parse_time(lease["spec"]["renewTime"]))
    assert state.leader
    assert state.pause.reason == "storage incident"
    settings = read_controller_settings(lease["metadata"]["annotations"])
    assert (settings.installation.wait_limit, settings.mode) == (timedelta(days=1), None)


@pytest.mark.parametrize("release", RELEASES[12:])
def test_stored_lease_keeps_its_mode(release):
    (lease,) = stored(release, "Lease")
    settings = read_controller_settings(lease["metadata"]["annotations"])
    assert settings.mode == annotation(lease, "usher.dev/mode") == "auto"


@pytest.mark.parametrize("release", RELEASES[10:])
async def test_drain_reads_the_common_labels_from_the_stored_lease(release, monkeypatch):
    (lease,) = stored(release, "Lease")
    key = Key(lease["metadata"]["namespace"], lease["metadata"]["name"])
    monkeypatch.setattr(client, "find_lease", AsyncMock(return_value=(key, lease)))
    labels = await client.DrainClient(None, [key])._read_labels()
    assert labels == lease["metadata"]["labels"] == {"cost-center": "platform"}


@every_release
def test_secret_keeps_its_certificates(release):
    (secret,) = (each for each in stored(release, "Secret") if "tls.crt" in each["data"])
    files = {name: base64.b64decode(text) for name, text in secret["data"].items()}
    decoded = contents.decode(files)
    leaf = x509.load_pem_x509_certificate(files[contents.CERTIFICATE])
    assert contents.is_issuer_of(decoded.newest_ca, leaf)
    assert f"usher.{secret['metadata']['namespace']}.svc" in contents.subject_alt_names(leaf)
    assert contents.encode(decoded).keys() == files.keys() - {"gate-secret"}  # tested below

    # All releases wrote unencrypted PKCS #8 keys.
    key = ec.generate_private_key(decoded.newest_ca.public_key().curve)
    pem = key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    assert contents.decode({"ca.key": pem}).key.public_key() == key.public_key()


@pytest.mark.parametrize("release", RELEASES[1:])
async def test_surge_config_map_keeps_the_replica_counts(release):
    (config_map,) = stored(release, "ConfigMap")
    memory = SurgeStore(AsyncMock(get=AsyncMock(return_value=config_map)), Key("two", "surge"))
    await memory.load()
    entries = dict(iter(memory))
    assert entries.keys() == config_map["data"].keys() != set()
    for uid, entry in entries.items():
        # Every release reads timestamps in whole seconds.
        assert_nothing_lost(json.loads(re.sub(r"\.\d+Z", "Z", config_map["data"][uid])), entry)
    if release == "72d18a9":
        assert entry.surge.baseline.pods == (entry.surge.replacements[0].pod,)


async def test_surge_under_keda_is_undone_with_the_stored_counts():
    (config_map,) = stored("760a0b45", "ConfigMap")
    (entry,) = (each for each in config_map["data"].values() if "scaledObject" in each)
    (scaled,) = stored("760a0b45", "ScaledObject")
    world = KedaWorld(**scaled["spec"])
    assert (world.scaled["spec"]["minReplicaCount"], world.replicas("web")) == (2, 2)
    entry = json.dumps(json.loads(entry) | {"namespace": NAMESPACE})
    world._store(CONFIG_MAPS, STATE_CONFIG_MAP, {"metadata": {}, "data": {"web": entry}})
    await Leader(world).lead([])
    assert "minReplicaCount" not in world.scaled["spec"]
    assert (world.hpa["spec"]["minReplicas"], world.replicas("web"), world.left()) == (1, 1, [])


@pytest.mark.parametrize("release", RELEASES[5:])
def test_lease_keeps_the_state_of_the_upstream_controller(release):
    (lease,) = stored(release, "Lease")
    settings = read_controller_settings(lease["metadata"]["annotations"])
    assert (settings.upstream, settings.annotates_nodes) == (UpstreamState.ABSENT, True)


@pytest.mark.parametrize("release", RELEASES[5:])
async def test_stored_probe_request_for_the_upstream_controller_keeps_its_unanswered_time(release):
    (probe,) = stored(release, "EvictionRequest", "upstream-probe")
    metadata, age = probe["metadata"], timedelta(minutes=5)
    since = metadata["creationTimestamp"]
    if release in RELEASES[6:]:  # these releases replace an unanswered probe
        since = metadata["annotations"]["probe.usher.dev/unanswered-since"]
    clock = Mock(now=lambda: parse_time(since) + age)
    cluster = AsyncMock(get=AsyncMock(return_value=probe), time=clock)
    reader = UpstreamProbe(cluster, metadata["namespace"], leads=lambda: True)
    assert reader.key == Key(metadata["namespace"], metadata["name"])
    assert await reader.silence() == age


@pytest.mark.parametrize("release", RELEASES[3:])
async def test_surge_config_map_keeps_its_failures(release):
    (config_map,) = stored(release, "ConfigMap")
    failures = json.loads(config_map["metadata"]["annotations"]["usher.dev/surge-failures"])
    ((uid, failure),) = failures.items()
    clock = Mock(now=lambda: parse_time(failure["time"]) + timedelta(minutes=30))
    cluster = AsyncMock(get=AsyncMock(return_value=config_map), time=clock)
    memory = SurgeStore(cluster, Key("two", "surge"))
    await memory.load()
    assert_nothing_lost(failure["problem"], memory.last_failure(uid, failure["revision"]))
    assert memory.last_failure(uid, "another revision") is None


@pytest.mark.parametrize("release", RELEASES[3:])
async def test_agent_keeps_the_generated_gate_secret(release):
    (secret,) = stored(release, "Secret")
    store = SecretStore(AsyncMock(get=AsyncMock(return_value=secret)), Key("two", "usher-tls"))
    files = (await store.read()).files
    assert gate_secret.stored(files) == base64.b64decode(secret["data"]["gate-secret"]).decode()


@pytest.mark.parametrize(
    ("release", "count"),
    [
        ("05c503a4", 9),
        ("472f305a", 23),
        ("760a0b45", 26),
        ("a20ca2d8", 47),
        ("773fa55d", 61),
        ("9c0103e5", 67),
        ("29065d37", 72),
        ("6dac9bea", 76),
        ("cb082fc9", 76),
        ("18b351e7", 76),
        (LAST_RELEASE, 86),
    ],
)
def test_held_pods_objects_match_the_crds_and_decode_in_full(release, count):
    crds = {crd["spec"]["names"]["kind"]: crd["spec"]["versions"] for crd in definitions()}
    workloads = lines(release, "workloads.jsonl") if release in RELEASES[6:] else []
    requests = lines(release, "requests.jsonl") if release in RELEASES[13:] else []
    objects = lines(release, "holds.jsonl") + workloads + requests
    documents = [each for each in objects if each["kind"] in crds]
    assert len(documents) == count
    for document in documents:
        group, version = document["apiVersion"].split("/")
        (served,) = (each for each in crds[document["kind"]] if each["name"] == version)
        jsonschema_rs.validate(served["schema"]["openAPIV3Schema"], document)
        if document["kind"] == HOLD_KIND:
            decoded = decode_model(EvictionHold, document)
        else:
            decoded = decode_object(KIND_SCHEMAS[group, version, document["kind"]], document)
        assert_nothing_lost(document, decoded)


@pytest.mark.parametrize("release", RELEASES[1:])
def test_recording_replays_with_the_recorded_decisions(usher, release):
    run = usher("replay", RELEASED / release / "recording.jsonl")
    recorded = [entry["review"] for entry in lines(release, "recording.jsonl")]
    for before, line in zip(recorded, run.stdout.splitlines(), strict=True):
        old, new = (each["response"]["auditAnnotations"] for each in (before, json.loads(line)))
        for key in ("verdict", "rules", "unanswered"):
            assert new.get(key) == old.get(key)


def test_v1beta1_reviews_replay(usher):
    run = usher("replay", RELEASED / "364830d" / "recording.jsonl")
    assert run.exit_code == 0
    assert json.loads(run.stdout)["apiVersion"] == "admission.k8s.io/v1beta1"


@pytest.mark.parametrize("name", ["runner", "annotated", "store-busy", "store-safe", "requested"])
def test_hold_in_storage_format_4_keeps_its_exact_time_limit(name):
    found = [
        json.loads(line) for line in (RELEASED / "05c503a4/holds.jsonl").read_text().splitlines()
    ]

    def of_pod(model):
        decoded = (decode_model(model, each) for each in found if each["kind"] == model.__name__)
        return [each for each in decoded if each.spec.target.pod.name == name]

    (document,) = (
        each for each in found if (each["kind"], each["metadata"]["name"]) == ("Pod", name)
    )
    pod = LookupClient.decode_pod_to_evict(document)
    kinds = {each.__name__: each for each in (ResponderPolicy, ClusterResponderPolicy)}
    policies = [decode_model(kinds[each["kind"]], each) for each in found if each["kind"] in kinds]
    selecting = [each for each in policies if selector_matches(each.spec.pod_selector, pod.labels)]
    (request,), eviction = of_pod(EvictionRequest), next(iter(of_pod(Eviction)), None)
    shown = request.metadata.annotations.get("usher.dev/wait-reason") or next(
        each.message for each in eviction.status.responders if each.message
    )

    hold = first_hold("default", request.spec.target.pod, pod.node, [request], eviction)
    later = request.metadata.creation_timestamp + timedelta(minutes=3)
    decision = decide_hold(hold, HoldInputs(waiting_pod(pod, selecting)), later)
    assert decision.message.rpartition("; ")[2] == shown.rpartition("; ")[2]
    assert not decision.is_provisional
