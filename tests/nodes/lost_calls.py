"""Explains the calls that a pod of ``apps.Traffic`` has lost.

A client sees only the Service's address. Its node's connection tracking shows which pod kube-proxy
chose, and forgets a reset connection at once, so the evidence is recorded while the test runs.
"""

import json
import re
import subprocess
import threading
import time
import traceback
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path

from tests.nodes.cluster import is_ready
from tests.patience import PATIENCE
from tools.nodes.layout import STATE

_WINDOW_SECONDS = 60
_EVENT_DELAY_SECONDS = 0.09
"""A refused call can end before conntrack prints it. The next call begins after 0.1 seconds."""
_CONNECTION = re.compile(
    r"\[(?P<time>\d+\.\d+) *\].* src=(?P<client>\S+) dst=(?P<service>\S+) .* src=(?P<pod>\S+) "
)
"""A line of ``conntrack --event``. The second source address is that of the reply."""


class Recording:
    """The output of a command in the background, as pairs of a time and a line."""

    def __init__(self, command, environment=None):
        self.lines = []
        self._process = None
        try:
            self._process = subprocess.Popen(
                command,
                env=environment,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                text=True,
                errors="replace",
            )
        except OSError as error:
            self.lines.append((time.time(), str(error)))
        else:
            self._reader = threading.Thread(target=self._read, daemon=True)
            self._reader.start()

    def _read(self):
        with self._process.stdout as output:
            for line in output:
                self.lines.append((time.time(), line.rstrip()))

    def stop(self):
        if self._process:
            self._process.kill()
            self._process.wait()
            self._reader.join(PATIENCE)


@contextmanager
def explaining_lost_calls(cluster, namespace, client, service, *, node):
    """Record during the block. If it fails, print what happened to the calls to ``service``.

    The pod ``client`` runs on ``node``.
    """
    commands = {
        "pods": cluster.watch_command(
            f"/api/v1/namespaces/{namespace.name}/pods", f"app={service}"
        ),
        "slices": cluster.watch_command(
            f"/apis/discovery.k8s.io/v1/namespaces/{namespace.name}/endpointslices",
            f"kubernetes.io/service-name={service}",
        ),
    }
    if Path(cluster.environment["KUBECONFIG"]).is_relative_to(STATE):  # `python -m tools.nodes`
        events = ("--event", "--event-mask=NEW", "--output=timestamp")
        commands["connections"] = ["nsenter", f"--net=/run/netns/{node}", "conntrack", *events]
    recordings = {name: Recording(each, cluster.environment) for name, each in commands.items()}
    try:
        yield
    except Exception:
        try:
            lines = {name: list(each.lines) for name, each in recordings.items()}
            source = namespace.get("pod", client)["status"]["podIP"]
            address = namespace.get("service", service)["spec"]["clusterIP"]
            for call in namespace.call(client, "results")[service]["errors"]:
                print(explain(call, source, address, **lines))
        except Exception:  # noqa: BLE001 - it must not hide the test's own failure
            traceback.print_exc()
        raise
    finally:
        for each in recordings.values():
            each.stop()


def explain(call, client, address, *, pods, slices, connections=()):
    """Describe one lost call from the IP ``client`` to a Service's ``address``."""
    changes = [*_changes(pods, _describe_pod), *_changes(slices, _describe_slice)]
    changes += [(call["began"], "call", "BEGINS"), (call["ended"], "call", "FAILS")]
    start, end = call["began"] - _WINDOW_SECONDS, call["ended"] + _WINDOW_SECONDS
    changes.sort(key=lambda each: each[0])
    earlier = {name: (at, name, state) for at, name, state in changes if at < start}
    shown = [each for each in earlier.values() if each[2] != "deleted"]
    shown += [each for each in changes if start <= each[0] <= end]
    return "\n".join(
        [
            f"Lost call from {client} to {address}: {call['error']}",
            _route(call, client, address, connections, pods),
            *(f"  {_clock(at)} {name}: {state}" for at, name, state in sorted(shown)),
        ]
    )


def _route(call, client, address, connections, pods):
    matches = (_CONNECTION.match(line) for _, line in connections)
    own = [
        each for each in matches if each and each.group("client", "service") == (client, address)
    ]
    if not own or float(own[0]["time"]) > call["ended"] + _EVENT_DELAY_SECONDS:
        first_lines = [line for _, line in connections[:3]]
        return f"Its route is unknown: conntrack had recorded no call yet. {first_lines}"
    for each in own:
        if call["began"] <= float(each["time"]) <= call["ended"] + _EVENT_DELAY_SECONDS:
            names = {
                pod["metadata"]["name"]
                for _, _, pod in _events(pods)
                if pod and pod.get("status", {}).get("podIP") == each["pod"]
            }
            return f"It was routed to {each['pod']} ({', '.join(sorted(names)) or 'no known pod'})."
    return "The node recorded no connection for it, as without an endpoint or a DNS answer."


def _events(lines):
    """Yield the time, type and object of each watch event. Any other line has no object."""
    for at, line in lines:
        try:
            event = json.loads(line)
        except ValueError:
            event = {"type": "ERROR"}
        yield (at, line, None) if event["type"] == "ERROR" else (at, event["type"], event["object"])


def _changes(lines, describe):
    """Yield the time, name and state of each event that changes an object's description."""
    states = {}
    for at, kind, changed in _events(lines):
        if changed is None:
            yield at, "watch", kind
            continue
        name = f"{changed['kind']} {changed['metadata']['name']}"
        state = "deleted" if kind == "DELETED" else describe(changed)
        if states.get(name) != state:
            states[name] = state
            yield at, name, state


def _describe_pod(pod):
    status = pod["status"]
    facts = [
        status.get("podIP", "no IP"),
        pod["spec"].get("nodeName", "no node"),
        "ready" if is_ready(pod) else "not ready",
    ]
    if "deletionTimestamp" in pod["metadata"]:
        facts.append("terminating")
    facts += [json.dumps(each["state"]) for each in status.get("containerStatuses", ())]
    return ", ".join(facts)


def _describe_slice(endpoint_slice):
    described = []
    for endpoint in endpoint_slice.get("endpoints") or ():
        conditions = [name for name, is_true in endpoint["conditions"].items() if is_true]
        described.append(f"{endpoint['addresses'][0]} {'+'.join(conditions) or 'not ready'}")
    return ", ".join(sorted(described)) or "no endpoints"


def _clock(seconds):
    return datetime.fromtimestamp(seconds, UTC).time().isoformat("milliseconds")
