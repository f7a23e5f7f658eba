"""A drain tool that shows whether an installation works."""

from itertools import count

from rules.model.api import API_VERSION
from tests.chart.holds import Pods
from tests.e2e.waiting import eventually, repeatedly


class Drain:
    """Evicts pods that have a responder."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.pods = Pods(cluster, "shop")
        self._numbers = count()
        account = "/api/v1/namespaces/shop/serviceaccounts/default"
        eventually(lambda: cluster.exists(account), "pods can be created")

    def start_responder(self):
        """Evict a new pod until its responder is active, and return the pod's name."""
        self.cluster.await_rollout()
        name = f"db-{next(self._numbers)}"
        self.pods.create(name, responder=True)
        self.pods.wait_for(name, 429)

        def is_active():
            assert self.pods.evict(name) in (403, 429), self.pods.answer
            evictions = self.cluster.call("GET", f"/apis/{API_VERSION}/evictions")
            return any(
                responder["state"] == "Active"
                for each in evictions["items"]
                if each["spec"]["target"]["pod"]["name"] == name
                for responder in each.get("status", {}).get("targetResponders", ())
            )

        eventually(is_active, f"the responder of {name} starts")
        return name

    def take_over(self, held, installer, values):
        """Change the installer while retrying the eviction of ``held``, then evict a new pod."""
        retrying = Pods(self.cluster, "shop")
        with repeatedly(lambda: retrying.evict(held), 0.5) as statuses:
            installer(self.cluster, values)
            self.start_responder()
        assert set(statuses) <= {403, 429}
        assert self.pods.evict(held) == 429
        assert held in self.pods.held()

    def has_wrong_secret(self):
        path = "/api/v1/namespaces/shop/pods/usher-probe/eviction?dryRun=All"
        body = '{"metadata": {"name": "usher-probe"}}'
        errors = self.cluster.plane.kubectl("create", "--raw", path, "-f", "-", stdin=body).stderr
        return "secret=wrong" in errors and "secret=valid" not in errors
