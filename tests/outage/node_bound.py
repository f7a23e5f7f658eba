"""A node with a database that can run nowhere else, and a Job that a policy may hold."""

from tests.cli.check.pools import Pool, is_ready
from tests.e2e.waiting import eventually
from tools.controlplane.fake_kubelet import RUN_SECONDS, START_SECONDS
from tools.generate.check_scene import HOSTNAME

DATABASES = ("db", "files")
"""A StatefulSet, and a Deployment that surge gives up on."""


class NodeBoundPool(Pool):
    def __init__(self, cluster, *, start_seconds=0):
        super().__init__(cluster)
        tied = {"nodeSelector": {HOSTNAME: self.add_node()}}
        slow = {START_SECONDS: str(start_seconds)}
        self.create("db", 1, tied, kind="statefulsets", annotations=slow)
        self.create("files", 1, tied, strategy={"type": "Recreate"}, annotations=slow)
        self._create_job()
        self.wait_for_databases()
        (job,) = eventually(lambda: list(filter(is_ready, self.pods("report"))), "the Job runs")
        self.job = job["metadata"]["name"]
        self.add_node()

    def _create_job(self):
        containers = [{"name": "c", "image": "c"}]
        pod = {"containers": containers, "restartPolicy": "Never", "tolerations": [self.taint]}
        metadata = {"labels": {"app": "report"}, "annotations": {RUN_SECONDS: "inf"}}
        spec = {"backoffLimit": 0, "template": {"metadata": metadata, "spec": pod}}
        self.call("POST", self.path("jobs"), {"metadata": {"name": "report"}, "spec": spec})

    def wait_for_databases(self):
        self.wait_for_workload("db", "statefulsets")
        self.wait_for_workload("files")

    def finish_job(self):
        path = f"{self.path('pods', self.job)}/status"
        self.call("PATCH", path, {"status": {"phase": "Succeeded"}})


def protect(pool, app, **wait):
    """Give a workload a policy, and return when the gate applies it."""
    pool.policy(app, wait=wait)

    def is_held(pod):
        return evict(pool, pod, "?dryRun=All").code == 429

    eventually(lambda: any(map(is_held, pool.pods(app))), f"the policy for {app} applies")


def evict(pool, pod, query=""):
    name = pod["metadata"]["name"]
    body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
    return pool.cluster.api("POST", f"{pool.path('pods', name)}/eviction{query}", body)
