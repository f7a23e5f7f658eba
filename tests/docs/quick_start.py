"""Reads the commands of docs/quick-start.md, and runs its two drains as typed."""

import json
import re
from concurrent.futures import ThreadPoolExecutor

from tests.e2e.waiting import eventually
from tests.examples.shell import ROOT, blocks, page

_PAGE = page("quick-start.md")
CHECK, BUILD_IMAGE, INSTALL, _PROTECT_JOB, _DRAIN_JOB, _DRAIN_DEPLOYMENT, CLEAN_UP = blocks(
    _PAGE, "sh"
)
(_DRAIN_OUTPUT,) = blocks(_PAGE, "text")
_SHOW_EVENTS = _DRAIN_DEPLOYMENT.splitlines()[-1]
_JOB_POLICY = "ResponderPolicy usher-demo-job"
_JOB_FILE = "examples/quick-start/job.yaml"
JOB = (ROOT / _JOB_FILE).read_text(encoding="utf-8")
_DEPLOYMENT = (ROOT / "examples/quick-start/deployment.yaml").read_text(encoding="utf-8")


class QuickStart:
    """A reader at ``terminal``, with Usher installed. ``job`` is a Job that the nodes can run."""

    def __init__(self, terminal, job):
        self._terminal = terminal
        self._job = job

    @property
    def node(self):
        """The node that was drained last."""
        return (self._terminal.folder / "node").read_text().strip()

    def drain_job(self, finish_job=lambda: None):
        """Run steps 3 and 4, and check that the drain waits until the Job has succeeded.

        ``finish_job`` is called during the drain, for a Job that does not end by itself.
        """
        run = self._terminal.run
        (self._terminal.folder / "job.yaml").write_text(self._job)
        run(_PROTECT_JOB.replace(_JOB_FILE, "job.yaml"))
        with ThreadPoolExecutor() as threads:
            draining = threads.submit(run, f"{_DRAIN_JOB}echo $node > node")
            try:
                eventually(
                    lambda: draining.done() or _JOB_POLICY in run("usher status"),
                    "usher status shows the policy",
                )
            finally:
                if was_running := not draining.done():
                    finish_job()
            printed = draining.result()
        assert was_running, printed
        for line in _DRAIN_OUTPUT.splitlines():
            assert re.search(".*".join(map(re.escape, line.split("…"))), printed), printed
        eventually(
            lambda: self._get("job/usher-demo-job")["status"].get("succeeded"), "the Job succeeds"
        )
        assert not self._get("job/usher-demo-job")["status"].get("failed")

    def drain_deployment(self):
        """Run step 5, and check that the pod was replaced before it went."""
        run = self._terminal.run
        run(f"{_DRAIN_DEPLOYMENT}echo $node > node", node=self.node)
        assert self._get("deployment/usher-demo-web")["spec"]["replicas"] == 1
        # The controller sends Events in the background, so the drain can end first.
        eventually(lambda: "ReplacementReady" in run(_SHOW_EVENTS), "kubectl shows the Event")

    def assert_other_workloads_are_not_held(self):
        """Check that the first call evicts the pod of a Job and of a Deployment beside the demo."""
        assert len(self._get("responderpolicies")["items"]) == 2
        neighbors = {
            "report": self._job.replace("usher-demo-job", "report"),
            "web": _DEPLOYMENT.replace("usher-demo-web", "web"),
        }
        for app, manifest in neighbors.items():
            (self._terminal.folder / "neighbor.yaml").write_text(manifest)
            self._terminal.run("kubectl create -f neighbor.yaml")
            (pod,) = eventually(lambda app=app: self._ready_pods(app), f"{app} is ready")
            eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}
            path = f"/api/v1/namespaces/default/pods/{pod}/eviction"
            self._terminal.run(f"echo '{json.dumps(eviction)}' | kubectl create --raw {path} -f -")
            self._terminal.run("kubectl delete -f neighbor.yaml --cascade=foreground")

    def _ready_pods(self, app):
        return [
            pod["metadata"]["name"]
            for pod in self._get(f"pods -l app={app}")["items"]
            for condition in pod["status"].get("conditions", ())
            if (condition["type"], condition["status"]) == ("Ready", "True")
        ]

    def _get(self, arguments):
        return json.loads(self._terminal.run(f"kubectl get {arguments} -o json 2>/dev/null"))
