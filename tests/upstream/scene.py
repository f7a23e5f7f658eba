"""Plays the rows of the table on a real cluster, each on its own node and all at the same time."""

import json
import os
import re
import sys
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from cluster.installation.upstream import LEASE_KEY
from rules.model.api import EVICTOR, RESPONDERS_ANNOTATION
from tests.cli.check.bed import ranked
from tests.controller.program import states
from tests.controller.rights import CONTROLLER
from tests.e2e.forked import UsherProcess
from tests.e2e.waiting import eventually
from tests.fakes.programs.upstream_stand_in import probe_path
from tests.gate.scene import FIRST, Node
from tests.upstream.table import BUSY, TABLE, Fate
from tests.wait.scene import hold_status, is_running, policy_for, set_busy
from tools.generate.rendering import NAMESPACE

LEASE = f"/apis/coordination.k8s.io/v1/namespaces/{NAMESPACE}/leases/usher-controller"
PROBE = probe_path(NAMESPACE)
POD = "runner"
_ADMITTED, _DENIED = 201, 429


class Command(UsherProcess):
    """A running ``usher`` command. It is forked, because the table starts dozens."""

    def __init__(self, cluster, *arguments):
        super().__init__("usher", cluster.plane.folder / f"{uuid.uuid4()}.log")
        kubeconfig = ("--kubeconfig", str(cluster.plane.kubeconfig()))
        self.start([sys.executable, "-m", "cli.main", *arguments, *kubeconfig], os.environ)

    @property
    def output(self):
        """Standard output and standard error."""
        return self.log.read_text()

    @property
    def document(self):
        return json.JSONDecoder().raw_decode(self.output, self.output.index("{"))[0]

    def wait(self):
        eventually(lambda: self._process.poll() is not None, f"the command ends ({self.log})")
        self.code = self._process.poll()
        return self


def usher(cluster, *arguments):
    return Command(cluster, *arguments).wait()


def wait_for_state(cluster, state):
    def published():
        return cluster.api("GET", LEASE).body["metadata"].get("annotations", {}).get(LEASE_KEY)

    eventually(lambda: published() == state, f"the Lease says that upstream is {state}")


@contextmanager
def paused(cluster, controller):
    """Pause Usher, and yield what the command has printed."""
    run = usher(cluster, "pause")
    try:
        eventually(lambda: controller.metric("usher_controller_paused"), "Usher is paused")
        yield run.output
    finally:
        usher(cluster, "resume")


class Subject(Node):
    """The busy pod of one row."""

    def __init__(self, cluster, row, *, has_upstream):
        super().__init__(cluster)
        self.row, self.has_upstream = row, has_upstream
        self.fate = row.fate(has_upstream=has_upstream)
        self._command = None
        in_spec, annotations = row.responders, {}
        if row.is_annotated:
            in_spec, annotations = (), {RESPONDERS_ANNOTATION: json.dumps(ranked(*row.responders))}
        self.pod = self.run_pod(POD, *in_spec, labels={"busy": "true"}, annotations=annotations)
        if row.has_policy:
            assert cluster.create(self.namespace, policy_for(self, BUSY)).ok
            eventually(self._is_held_by_policy, "the gate knows the policy")

    def _is_held_by_policy(self):
        return "busy" in self.evict(POD, "?dryRun=All").message

    @property
    def stays(self):
        return is_running(self, self.pod)

    @property
    def active_responders(self):
        found = (states(eviction).items() for eviction in self.list("evictions"))
        return {name for items in found for name, state in items if state == "Active"}

    @property
    def _evict(self):
        return "evict", POD, "-n", self.namespace, "--force", *self.row.flags

    def check_preflight(self):
        run = usher(self.cluster, *self._evict, "--dry-run=client", "-o", "json")
        assert (run.code == 2) == (self.fate is Fate.ERROR), run.output
        if self.fate is Fate.ERROR:
            return
        preflight = run.document
        (pod,) = preflight["pods"]
        is_held = pod["longestSeconds"] > 0 or "Evictions wait until" in run.output
        assert preflight["isRefused"] == (self.fate is Fate.REFUSED)
        assert is_held == (self.fate is not Fate.EVICTED)
        assert "Unknown" not in run.output
        reasons = {each["reason"] for each in pod["remarks"]}
        if self.has_upstream and self.row.finding:
            assert self.row.finding in reasons
        else:
            assert reasons.isdisjoint({"upstream-skips-wait", "upstream-backoff"})

    def start_usher_evict(self):
        """Run the command until the pod is held, or to its end."""
        self.check_preflight()
        if self.fate is Fate.HELD:
            self._command = Command(self.cluster, *self._evict)
            eventually(self._is_request_held, "the request is held")
            assert self.stays
            return
        run = usher(self.cluster, *self._evict)
        code = {Fate.ERROR: 2, Fate.REFUSED: 1, Fate.KEPT: 1}.get(self.fate, 0)
        assert run.code == code, run.output
        assert self.stays == bool(code)
        if self.fate is Fate.ERROR:
            assert f"{self.row.flags[0]} " in run.output
        if self.fate in (Fate.ERROR, Fate.REFUSED):
            assert self.list("evictionrequests") == []
        if self.fate is Fate.KEPT:
            eventually(lambda: not self.active_responders, "no responder has a turn any more")
            assert ("deadline" in run.output.lower(), self.stays) == (True, True), run.output
        if self.fate is Fate.REFUSED:
            # Show that the refusal is justified: a request does start the responder.
            self.request(self.pod, "control")
            self.wait_for_turn(POD)

    def _is_request_held(self):
        if self.row.is_paused and not self.has_upstream:
            return self.list("evictionrequests")
        if self.row.has_policy:
            is_waiting = hold_status(self, self.pod).get("phase") == "Waiting"
            return is_waiting and self.active_responders and FIRST not in self.active_responders
        if self.row.is_paused:
            return "usher resume" in str(self.list("evictions"))
        return self.active_responders == {FIRST}

    def finish_usher_evict(self):
        """Remove what holds the pod, one cause after the other."""
        if self._command is None:
            return
        if self.row.has_policy:
            assert self.stays
            set_busy(self, busy=False)
        if self.row.responders:
            self.wait_for_turn(POD)
            assert self.stays
            self.respond()
        assert self._command.wait().code == 0, self._command.output
        assert not self.stays

    def start_drain_calls(self):
        """Call ``pods/eviction`` as ``kubectl drain`` does, until the pod is held or evicted."""
        outcome = self.row.drain_outcome(has_upstream=self.has_upstream)
        if outcome == "evicted":
            eventually(lambda: self.evict(POD).code == _ADMITTED, "the gate admits the call")
        else:
            assert self.evict(POD).code == _DENIED
        if outcome == "evicted" and self.row.responders:
            eventually(lambda: self.events("RespondersSkipped"), "the pod gets a warning")
            assert self.events("EvictionAdmitted") == []

    def finish_drain_calls(self):
        if self.row.drain_outcome(has_upstream=self.has_upstream) == "evicted":
            return
        if self.row.has_policy:
            assert (self.evict(POD).code, self.active_responders) == (_DENIED, set())
            set_busy(self, busy=False)
        if self.row.responders:
            eventually(self._has_retry_started_responder, "the responder starts")
            self.respond()
            self.wait_for_evictor(POD, "Waiting for the caller to retry")
            assert (self.stays, self.active_responders) == (True, {EVICTOR})
        eventually(lambda: self.evict(POD).code == _ADMITTED, "the gate admits the retry")

    def _has_retry_started_responder(self):
        assert self.evict(POD).code == _DENIED
        return FIRST in self.active_responders

    def close(self):
        if self._command is not None:
            self._command.stop(patience=0)

    def check_usher_left_the_eviction_to_upstream(self):
        """Of Usher's controller, only the wait responder may have written."""
        core_write = re.compile(r"/evictions\b|/evictionrequests/.*/status|/pods/.*/eviction")
        writes = filter(core_write.search, self.written(CONTROLLER))
        assert [each for each in writes if "fieldManager=usher-wait" not in each] == []


def play(cluster, controller, *, has_upstream, is_paused):
    """Play the rows with or without a pause, for ``usher evict`` and for a drain's calls."""
    rows = {name: row for name, row in TABLE.items() if row.is_paused == is_paused}
    requested = {n: Subject(cluster, row, has_upstream=has_upstream) for n, row in rows.items()}
    drained = {
        name: Subject(cluster, row, has_upstream=has_upstream)
        for name, row in rows.items()
        if not row.flags
    }

    def start():
        _compare_check(cluster, drained, has_upstream=has_upstream)
        _for_each(drained, Subject.start_drain_calls)
        _for_each(requested, Subject.start_usher_evict)

    try:
        if is_paused:
            with paused(cluster, controller) as warning:
                assert ("starts responders despite the pause" in warning) == has_upstream
                start()
                assert all(each.stays for each in requested.values())
        else:
            start()
        _for_each(requested, Subject.finish_usher_evict)
        _for_each(drained, Subject.finish_drain_calls)
        for subject in (*requested.values(), *drained.values()) if has_upstream else ():
            subject.check_usher_left_the_eviction_to_upstream()
    finally:
        for subject in requested.values():
            subject.close()


def _compare_check(cluster, subjects, *, has_upstream):
    report = usher(cluster, "check", "-o", "json").document
    assert ("standing down" in report["installation"]["controller"]) == has_upstream
    outcomes = {each["namespace"]: each["outcome"] for each in report["workloads"]}
    for name, subject in subjects.items():
        row, findings = subject.row, (*report["problems"], *report["notes"])
        own = {e["name"] for e in findings if f"{subject.namespace}/Pod/{POD}" in e["subjects"]}
        assert outcomes[subject.namespace] == row.drain_outcome(has_upstream=has_upstream), name
        if not has_upstream:
            assert not [each for each in own if each.startswith("upstream")], name
        elif row.finding and not row.is_paused:
            assert row.finding in own, name


def _for_each(subjects, step):
    with ThreadPoolExecutor(len(subjects)) as threads:
        futures = {name: threads.submit(step, each) for name, each in subjects.items()}
    for name, future in futures.items():
        if error := future.exception():
            error.add_note(f"in the row '{name}'")
            raise error
