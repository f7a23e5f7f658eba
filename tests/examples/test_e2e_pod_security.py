"""Every pod in examples/ and in the manual passes the Pod Security level ``restricted``."""

import re
import textwrap

import pytest
import yaml

from tests.e2e.objects import pod
from tests.examples.shell import ROOT
from tools.controlplane import ControlPlane, Mode

PAGES = [*ROOT.glob("docs/*.md"), ROOT / "README.md", ROOT / "sdk/README.md"]
PAGES += ROOT.glob("charts/*/README.md")
DRY_RUN = "/api/v1/namespaces/default/pods?dryRun=All"


def manifests():
    """Yield the text of each example file and of each code block, with its path."""
    for path in ROOT.glob("examples/**/*.yaml"):
        yield path, path.read_text()
    for path in PAGES:
        for block in re.findall(
            r"^ *```\w*\n(.*?)^ *```$", path.read_text(), re.DOTALL | re.MULTILINE
        ):
            yield path, textwrap.dedent(block)


def pod_specs(value):
    """Yield the pod specs at any depth of a YAML value."""
    if isinstance(value, list):
        for item in value:
            yield from pod_specs(item)
    elif isinstance(value, dict) and "containers" in value:
        yield value
    elif isinstance(value, dict):
        yield from pod_specs(list(value.values()))


@pytest.mark.e2e
def test_api_server_admits_every_pod_under_restricted():
    with_pods = [(path, text) for path, text in manifests() if "containers:" in text]
    assert len(with_pods) >= 12
    with ControlPlane(Mode.CRD_1_34, restricted=True) as plane:
        assert (
            'violates PodSecurity "restricted'
            in plane.request("POST", DRY_RUN, pod())[1]["message"]
        )
        for path, text in with_pods:
            specs = list(pod_specs(list(yaml.safe_load_all(text))))
            assert len(specs) == text.count("containers:"), path
            for spec in specs:
                status, answer = plane.request("POST", DRY_RUN, pod(**spec))
                assert status == 201, f"{path}: {answer['message']}"


def test_manual_lets_kubectl_generate_no_pod():
    """The pods of ``kubectl run`` and ``kubectl create job`` have no security context."""
    assert [path for path in PAGES if re.search(r"--image[= ]", path.read_text())] == []
