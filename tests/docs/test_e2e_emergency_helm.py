"""The Helm commands of docs/incidents.md work with either Helm, whichever installed the release.

No pod runs here, so they go without ``--wait``. test_e2e_questions.py checks their effect on holds.
"""

import json
import re
from types import SimpleNamespace

import pytest

from tests.chart.cluster import HELM_VERSIONS, NAMESPACE, RELEASE
from tests.docs.answer import Answer
from tests.examples.shell import page
from tests.nodes.terminal import Terminal
from tools.controlplane import ControlPlane, Mode, binary_path
from tools.generate.rendering import REGISTRY

pytestmark = pytest.mark.e2e

ANSWER = Answer("incidents.md", "How do I switch off all waits now?")
SWITCH_OFF, SWITCH_ON = (each for each in ANSWER.blocks("sh") if "helm upgrade" in each)
(HELM_4_FLAGS,) = set(re.findall(r"Helm 4, add `([^`]+)`", page("incidents.md")))
DEPLOYMENT = f"deployment/{RELEASE} -n {NAMESPACE}"


@pytest.fixture(scope="module")
def plane():
    with ControlPlane(Mode.CRD_1_34) as plane:
        yield plane


@pytest.fixture
def terminal(plane, tmp_path):
    environment = {"KUBECONFIG": str(plane.kubeconfig()), "HOME": str(tmp_path)}
    terminal = Terminal(SimpleNamespace(environment=environment), tmp_path, plane.binary("kubectl"))
    yield terminal
    terminal.run(f"helm uninstall {RELEASE} -n {NAMESPACE}")


def give_fields_to_flux(terminal):
    """Flux uses Helm as a library, under another field manager."""
    stored = json.loads(terminal.run(f"kubectl get {DEPLOYMENT} -o json --show-managed-fields"))
    entries = [
        each | {"manager": "helm-controller"} for each in stored["metadata"]["managedFields"]
    ]
    (terminal.folder / "patch.json").write_text(
        json.dumps({"metadata": {"managedFields": entries}})
    )
    terminal.run(f"kubectl patch {DEPLOYMENT} --type merge --patch-file patch.json")


def wait_limits(terminal):
    spec = terminal.run(f"kubectl get {DEPLOYMENT} -o 'jsonpath={{.spec}}'")
    return set(re.findall(r"--wait-limit=(\w+)", spec))


HELMS = [
    pytest.param(each, marks=() if each == "helm" else pytest.mark.exhaustive)
    for each in HELM_VERSIONS
]


@pytest.mark.parametrize("upgrader", HELMS)
@pytest.mark.parametrize("installer", HELMS)
def test_waits_can_be_switched_off_and_on_after_changes_by_flux_and_kubectl(
    terminal, installer, upgrader
):
    def upgrade(command):
        flags = "" if upgrader == "helm-3" else HELM_4_FLAGS
        terminal.run(
            command.replace("helm", str(binary_path(upgrader)), 1).replace("--wait", flags)
        )

    terminal.run(
        f"{binary_path(installer)} install {RELEASE} charts/usher -n {NAMESPACE} "
        f"--create-namespace --set image.registry={REGISTRY}"
    )
    give_fields_to_flux(terminal)
    upgrade(SWITCH_OFF)
    assert wait_limits(terminal) == {"0"}

    terminal.run(f"kubectl scale {DEPLOYMENT} --replicas 5")
    upgrade(SWITCH_ON)
    assert wait_limits(terminal) == {"24h"}
