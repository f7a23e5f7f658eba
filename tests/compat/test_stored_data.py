"""Data that the released versions stored is still read in full.

export.jsonl and objects.jsonl come from each release's controller and commands on a real API
server, with the Secret's private keys removed. The surge ConfigMap and the recording of 8649b1b
come from its encoders. 364830d wrote no recordings; it replayed plain AdmissionReviews.
"""

import base64
import json
import re
from datetime import timedelta
from unittest.mock import AsyncMock

import jsonschema_rs
import msgspec
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec

from certs import holdings
from cli.status.leadership import leadership_of
from cluster.controller_lease import BUDGETS, annotation
from cluster.key import Key
from controller.eviction.planning.conditions import asked_deadline
from controller.eviction.planning.restoration import plan_restoration, read_exported
from controller.evictor.planning import Answer, remembered
from controller.gate.planning import PATIENCE, Cause, look_at
from controller.node_health.planning.budget import StoredBudgets, restored
from controller.surge.memory import Memory
from rules.crd import definitions
from rules.decode import SHAPES, decode_model, decode_object
from rules.states import condition_of
from rules.times import parse_time
from tests.compat import RELEASED, every_release


def lines(release, file):
    return [json.loads(line) for line in (RELEASED / release / file).read_text().splitlines()]


def stored(release, kind, name=""):
    objects = lines(release, "export.jsonl") + lines(release, "objects.jsonl")
    found = [each for each in objects if each["kind"] == kind and name in each["metadata"]["name"]]
    assert found
    return found


def leaves(value, path=()):
    if isinstance(value, dict | list | tuple):
        items = value.items() if isinstance(value, dict) else enumerate(value)
        return {leaf for key, item in items for leaf in leaves(item, (*path, key))}
    return {(path, value)} if value else set()


def assert_nothing_lost(document, decoded):
    assert leaves(document) <= leaves(msgspec.to_builtins(decoded))


@every_release
def test_custom_resources_match_the_crds_and_decode_in_full(release):
    versions = {crd["spec"]["names"]["kind"]: crd["spec"]["versions"] for crd in definitions()}
    for kind in ("EvictionRequest", "Eviction", "ResponderPolicy"):
        for document in stored(release, kind):
            group, version = document["apiVersion"].split("/")
            (served,) = (each for each in versions[kind] if each["name"] == version)
            jsonschema_rs.validate(served["schema"]["openAPIV3Schema"], document)
            assert_nothing_lost(document, decode_object(SHAPES[group, version, kind], document))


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
    attempts = remembered(read_exported(eviction))
    assert attempts.count == int(re.search(r"\d+", report["message"])[0])
    assert attempts.answer is Answer.REFUSED
    assert attempts.words.startswith("Cannot evict pod")


def test_exceeded_deadline_is_read_from_the_condition():
    (request,) = stored("8649b1b", "EvictionRequest", "late")
    (eviction,) = stored("8649b1b", "Eviction", "late")
    failed = condition_of(read_exported(eviction).status.conditions, "Failed")
    assert asked_deadline(failed) == parse_time(
        request["metadata"]["annotations"]["usher.dev/deadline"]
    )


def test_gate_request_is_kept_until_it_is_abandoned():
    (document,) = stored("8649b1b", "EvictionRequest", "gate-")
    request = read_exported(document)
    created = request.metadata.creation_timestamp
    waiting = look_at(request, created + timedelta(minutes=2), PATIENCE)
    assert (waiting.cause, waiting.node) == (None, "a")
    assert look_at(request, created + PATIENCE, PATIENCE).cause is Cause.SILENCE


@every_release
def test_lease_keeps_its_leader_pause_and_rate_limits(release):
    (lease,) = stored(release, "Lease")
    state = leadership_of(Key("", ""), lease, parse_time(lease["spec"]["renewTime"]))
    assert state.leader.startswith("usher-0_")
    budgets = json.loads(annotation(lease, BUDGETS))
    assert_nothing_lost(budgets, decode_model(StoredBudgets, budgets))
    assert len(restored(decode_model(StoredBudgets, budgets))) == 1
    if release == "364830d":
        assert state.pause is None
    else:
        assert state.pause.reason == "storage incident"
        assert state.pause.since == parse_time(annotation(lease, "usher.dev/paused-time"))


@every_release
def test_secret_keeps_its_certificates(release):
    (secret,) = stored(release, "Secret")
    files = {name: base64.b64decode(text) for name, text in secret["data"].items()}
    decoded = holdings.decode(files)
    leaf = x509.load_pem_x509_certificate(files[holdings.CERTIFICATE])
    assert holdings.has_signed(decoded.newest, leaf)
    assert f"usher.{secret['metadata']['namespace']}.svc" in holdings.names_of(leaf)
    assert holdings.encode(decoded).keys() == files.keys()

    # Both releases wrote unencrypted PKCS #8 keys.
    key = ec.generate_private_key(decoded.newest.public_key().curve)
    pem = key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    assert holdings.decode({"ca.key": pem}).key.public_key() == key.public_key()


async def test_surge_config_map_keeps_the_replica_counts():
    (config_map,) = stored("8649b1b", "ConfigMap")
    memory = Memory(AsyncMock(get=AsyncMock(return_value=config_map)), Key("two", "surge"))
    await memory.load()
    ((uid, entry),) = memory
    assert_nothing_lost(json.loads(config_map["data"][uid]), entry)


def test_recording_replays_with_the_recorded_decisions(usher):
    run = usher("replay", RELEASED / "8649b1b" / "recording.jsonl")
    recorded = [entry["review"] for entry in lines("8649b1b", "recording.jsonl")]
    for before, line in zip(recorded, run.stdout.splitlines(), strict=True):
        old, new = (each["response"]["auditAnnotations"] for each in (before, json.loads(line)))
        for key in ("verdict", "rules", "unanswered"):
            assert new.get(key) == old.get(key)


def test_v1beta1_reviews_replay(usher):
    run = usher("replay", RELEASED / "364830d" / "recording.jsonl")
    assert run.exit_code == 0
    assert json.loads(run.stdout)["apiVersion"] == "admission.k8s.io/v1beta1"
