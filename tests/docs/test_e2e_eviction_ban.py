"""The ban on a caller in docs/security.md holds for every way to have a pod evicted."""

import json

import pytest
import yaml

from tests.chart.holds import Pods
from tests.chart.release import MERGE_PATCH
from tests.chart.shared_release import SMALL, cluster, release
from tests.docs.answer import Answer, Terminal
from tests.e2e.objects import request
from tests.e2e.waiting import eventually

__all__ = ["cluster", "release"]
pytestmark = pytest.mark.e2e

SECTION = Answer("security.md", "Rules that ban evictions")
DENIAL = "the group no-evictions may not evict pods"
BANNED = ("--as=jane", "--as-group=no-evictions")
ALLOWED = ("--as=jane",)
FROM_DESCHEDULER = {"requested-by": "sigs.k8s.io/descheduler"}
EVICT_ONLY = {"descheduler.alpha.kubernetes.io/request-evict-only": "true"}


class Shop(Pods):
    """A namespace in which RBAC allows Jane everything."""

    def __init__(self, cluster):
        super().__init__(cluster, "shop")
        account = "/api/v1/namespaces/shop/serviceaccounts/default"
        eventually(lambda: cluster.exists(account), "pods can be created")
        self.kubectl("create", "rolebinding", "jane", "--clusterrole=cluster-admin", "--user=jane")

    def kubectl(self, *arguments, **options):
        return self.cluster.plane.kubectl(*arguments, "-n", self.namespace, **options)

    def evict_as(self, user, name, query="", **metadata):
        """Call pods/eviction, and return kubectl's errors."""
        path = f"/api/v1/namespaces/shop/pods/{name}/eviction{query}"
        body = json.dumps({"metadata": {"name": name, **metadata}})
        return self.kubectl("create", "--raw", path, "-f", "-", *user, stdin=body).stderr

    def request_as(self, user, name, uid):
        """Create a withdrawn EvictionRequest that is named after its pod."""
        document = request(name)
        document["spec"] |= {"intent": "Withdrawn", "target": {"pod": {"name": name, "uid": uid}}}
        return self.kubectl("create", "-f", "-", *user, stdin=json.dumps(document))

    def requested_pods(self):
        requests = self.cluster.call("GET", self.requests)["items"]
        return {each["spec"]["target"]["pod"]["name"] for each in requests}


@pytest.fixture
def shop(cluster, release, tmp_path):
    release.install(SMALL)
    cluster.await_rollout()
    release.await_verdicts()
    (command,) = SECTION.blocks("sh")
    Terminal(cluster, tmp_path).run(command)
    return Shop(cluster)


def assert_requests_are_banned(shop):
    uid = shop.create("web")
    eventually(lambda: DENIAL in shop.evict_as(BANNED, "web", "?dryRun=All"), "the ban applies")
    eventually(lambda: DENIAL in shop.request_as(BANNED, "web", uid).stderr, "requests are denied")
    assert shop.requested_pods() == set()

    eventually(lambda: shop.request_as(ALLOWED, "web", uid).returncode == 0, "others may request")
    renew = ("patch", "evictionrequest/web", "--type=merge", '-p={"spec":{"intent":"Eviction"}}')
    assert DENIAL in shop.kubectl(*renew, *BANNED).stderr
    shop.kubectl("delete", "evictionrequest/web", "--wait=false", *BANNED, check=True)


def test_banned_group_gets_no_pod_evicted(cluster, release, shop):
    assert_requests_are_banned(shop)
    for name in ("before", "after"):
        shop.create(name, responder=True)
        path, patch = f"/api/v1/namespaces/shop/pods/{name}", {"annotations": EVICT_ONLY}
        cluster.call("PATCH", path, {"metadata": patch}, content_type=MERGE_PATCH)
        shop.wait_for(name, 429)

    def gate_requests_eviction():
        shop.evict_as(BANNED, "before", annotations=FROM_DESCHEDULER)
        return "before" in shop.requested_pods()

    eventually(gate_requests_eviction, "without the chart value, the gate acts for the group")

    (values,) = SECTION.blocks("yaml")
    conditions = yaml.safe_load(values)["registration"]["gate"]["matchConditions"]
    release.upgrade({"registration.gate.matchConditions": conditions})
    eventually(lambda: DENIAL in shop.evict_as(BANNED, "after", "?dryRun=All"), "the gate skips it")
    assert DENIAL in shop.evict_as(BANNED, "after", annotations=FROM_DESCHEDULER)
    assert "after" not in shop.requested_pods()
    eventually(lambda: "TooManyRequests" in shop.evict_as(ALLOWED, "after"), "others are held")
    assert shop.names() == {"web", "before", "after"}
