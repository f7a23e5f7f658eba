"""The API server's tries to call the gate of an installed Usher."""

import json
import os
import re
import signal
from contextlib import contextmanager
from urllib.request import ProxyHandler, build_opener

import pytest

from tests.chart.clients import Clients
from tests.chart.holds import Pods
from tests.chart.shared_release import SMALL, cluster, release
from tests.e2e.waiting import eventually

__all__ = ["cluster", "release"]
pytestmark = pytest.mark.e2e

_STAYS_READY = {f"probes.{each}.failureThreshold": 600 for each in ("readiness", "liveness")}
_SHORT_TIMEOUT = 2
_LONGEST_TIMEOUT = 15
"""The longest that the manual recommends."""


@contextmanager
def _hanging_webhook(cluster):
    (pod,) = cluster.pods()
    pid = cluster.pid(pod["metadata"]["name"], "webhook")
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def _admitted_calls(cluster):
    (pod,) = cluster.pods()
    url = f"http://{pod['status']['podIP']}:8080/metrics"
    with build_opener(ProxyHandler({})).open(url, timeout=60) as response:
        text = response.read().decode()
    return sum(map(float, re.findall(r'\nusher_webhook_gate_calls_total\S*"admit"\S* (\S+)', text)))


def _break_first_try(cluster):
    patch = [{"op": "add", "path": "/webhooks/0/clientConfig/service/port", "value": 9}]
    target = "mutatingwebhookconfiguration/usher-gate"
    cluster.plane.kubectl("patch", target, "--type=json", "-p", json.dumps(patch), check=True)


def _install(release, timeout):
    release.install({**SMALL, **_STAYS_READY, "registration.gate.timeoutSeconds": timeout})
    release.cluster.await_rollout()
    release.await_verdicts()


def test_second_try_answers_for_a_held_pod_and_runs_only_after_a_failed_call(release):
    cluster = release.cluster
    _install(release, _SHORT_TIMEOUT)
    held, pods = Clients(cluster).hold_new_pod(), Pods(cluster, "shop")
    with _hanging_webhook(cluster):
        pods.wait_for(held, 403)  # the admission policy is in effect
    release.upgrade({"registration.gate.timeoutSeconds": _LONGEST_TIMEOUT})
    pods.wait_for(held, 429)

    before = _admitted_calls(cluster)
    assert pods.try_evict("plain") == 201
    assert _admitted_calls(cluster) == before + 1

    _break_first_try(cluster)

    def is_answered_by_second_try():
        assert pods.evict(held) == 429, pods.answer
        return "retry.gate.usher.dev" in pods.answer["message"]

    eventually(is_answered_by_second_try, "the first try fails")
    pods.create("db-0", responder=True)
    assert pods.evict("db-0") == 429
    eventually(lambda: cluster.call("GET", pods.requests)["items"], "it starts the responder")


@pytest.mark.exhaustive
def test_unprotected_pod_is_evicted_while_usher_hangs(release):
    _install(release, _LONGEST_TIMEOUT)
    pods = Pods(release.cluster, "hanging")
    eventually(
        lambda: release.cluster.exists("/api/v1/namespaces/hanging/serviceaccounts/default"),
        "pods can be created",
    )
    pods.create("plain")
    with _hanging_webhook(release.cluster):
        assert pods.evict("plain") == 201, pods.answer
