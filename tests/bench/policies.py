"""The gate's latency for unprotected pods with 200 policies stored, paired with another checkout.

Usage: ``python -m tests.bench.policies CHECKOUT``. Each webhook serves its own namespace on one API
server, and the calls alternate between them, so that both see the same load.
"""

import argparse
import base64
import statistics
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, chdir, contextmanager
from pathlib import Path
from unittest.mock import patch

from rules.model.policies import POLICY_API_VERSION
from tests.controller.program import Users
from tests.e2e.cluster import Cluster, running_cluster
from tests.e2e.usher import Usher, running_usher
from tests.e2e.waiting import eventually
from tools.controlplane import Mode
from tools.controlplane.process import ChildProcess

_POLICIES = 200
_PODS = 250
_PAUSE_SECONDS = 2.5
"""Between rounds, so that the gate's cached pods expire as they do between kubectl's retries."""
_CALLS = "usher_webhook_gate_calls_total"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("checkout", type=Path)
    parser.add_argument("--rounds", type=int, default=6)
    options = parser.parse_args()
    with running_cluster(Mode.CRD) as cluster, ExitStack() as stack:
        ours, theirs = Users(cluster), Users(cluster)
        _store_policies(ours, theirs)
        for users, checkout in ((ours, Path.cwd()), (theirs, options.checkout)):
            _create_pods(users)
            stack.enter_context(_gate(cluster, users, checkout))
        seconds = {ours: [], theirs: []}
        for _ in range(options.rounds):
            time.sleep(_PAUSE_SECONDS)
            for number in range(_PODS):
                for users in (ours, theirs) if number % 2 else (theirs, ours):
                    seconds[users].append(_time_eviction(users, f"web-{number}"))
    here, there = (1000 * statistics.median(seconds[users]) for users in (ours, theirs))
    print(f"median eviction: {here:.2f} ms here, {there:.2f} ms there; ratio {here / there:.2f}")


def _store_policies(*namespaces: Users) -> None:
    """Store policies that select no pod. A quarter are per namespace, and half cluster-wide."""
    scopes = [*(f"namespaces/{each.namespace}/responderpolicies" for each in namespaces)]
    scopes += ["clusterresponderpolicies"] * 2
    for number in range(_POLICIES):
        scope, app = scopes[number % 4], f"app-{number}"
        expression = {"matchExpressions": [{"key": "app", "operator": "In", "values": [app]}]}
        selector = expression if number % 3 == 0 else {"matchLabels": {"app": app}}
        policy = {
            "apiVersion": POLICY_API_VERSION,
            "kind": "ResponderPolicy" if "/" in scope else "ClusterResponderPolicy",
            "metadata": {"name": app},
            "spec": {"podSelector": selector, "wait": {"atMost": "1h"}},
        }
        namespaces[0].call("POST", f"/apis/{POLICY_API_VERSION}/{scope}", policy)


def _create_pods(users: Users) -> None:
    for number in range(_PODS):
        name = f"web-{number}"
        users.create_pod(name, node=f"node-{users.namespace}", labels={"app": "web", "pod": name})
        users.patch(users.path("pods", name, "status"), {"status": {"phase": "Running"}})


@contextmanager
def _gate(cluster: Cluster, users: Users, checkout: Path) -> Iterator[None]:
    """Run the gate of ``checkout`` for one namespace, of the kind that its chart registers."""
    is_mutating = any(checkout.glob("webhook/gate/*admitted.py"))
    flags = ["--kubeconfig", str(cluster.plane.kubeconfig())] + ["--gate-mutating"] * is_mutating
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        with chdir(checkout), patch("tests.e2e.usher.UsherProcess", ChildProcess):
            usher = stack.enter_context(running_usher(folder, *flags))
        _register(users, usher, "mutating" if is_mutating else "validating")
        eventually(lambda: _time_eviction(users, "web-0") and usher.metric(_CALLS), "it is called")
        yield


def _register(users: Users, usher: Usher, kind: str) -> None:
    bundle = base64.b64encode(usher.authority.pem_key_pair.certificate).decode()
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"]}
    hook = {
        "name": "gate.usher.dev",
        "clientConfig": {"url": f"https://localhost:{usher.port}/gate/open", "caBundle": bundle},
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": users.namespace}},
        "rules": [rule | {"resources": ["pods/eviction"]}],
        "sideEffects": "NoneOnDryRun",
        "admissionReviewVersions": ["v1"],
    }
    path = f"/apis/admissionregistration.k8s.io/v1/{kind}webhookconfigurations"
    users.call("POST", path, {"metadata": {"name": users.namespace}, "webhooks": [hook]})


def _time_eviction(users: Users, pod: str) -> float:
    body = {"metadata": {"name": pod}, "deleteOptions": {"dryRun": ["All"]}}
    began = time.perf_counter()
    users.call("POST", users.path("pods", pod, "eviction"), body)
    return time.perf_counter() - began


if __name__ == "__main__":
    main()
