"""The documented values render, and the backup example has its permissions."""

from typing import Any, Final

import pytest
import yaml

from cli.commands.export import command as export
from tests.examples.shell import ROOT, blocks, page
from tools.generate.rendering import render

PAGE: Final = page("restricted-clusters.md")
OBJECTS: Final[dict[str, Any]] = {
    each["kind"]: each
    for path in [*ROOT.glob("examples/gitops/*.yaml"), ROOT / "examples/backup.yaml"]
    for each in yaml.safe_load_all(path.read_bytes())
}


def _openshift() -> Any:
    (values,) = (yaml.safe_load(each) for each in blocks(PAGE, "yaml") if "# values.yaml" in each)
    return {**values, "image": {"registry": "registry.example.com"}}


@pytest.mark.slow
@pytest.mark.parametrize(
    "values",
    [
        OBJECTS["Application"]["spec"]["source"]["helm"]["valuesObject"],
        OBJECTS["HelmRelease"]["spec"]["values"],
        _openshift(),
    ],
    ids=["argo", "flux", "openshift"],
)
def test_chart_renders_with_the_documented_values(values: Any) -> None:
    rendered = render(values)
    for each in rendered.all("Deployment"):
        context = each["spec"]["template"]["spec"]["securityContext"]
        assert ("runAsUser" in context) == ("podSecurityContext" not in values)


@pytest.mark.slow
def test_the_same_values_give_the_same_manifests() -> None:
    values = OBJECTS["HelmRelease"]["spec"]["values"]
    assert render(values).text == render(values).text


def test_backup_cron_job_has_a_valid_command_and_its_permissions() -> None:
    pod = OBJECTS["CronJob"]["spec"]["jobTemplate"]["spec"]["template"]["spec"]
    (container,) = pod["containers"]
    name, *arguments = container["args"]
    assert name == export.name
    assert export.make_context(name, arguments).params["file"] == "/backup/$(POD).jsonl"
    (granted,) = OBJECTS["ClusterRole"]["rules"]
    needed = yaml.safe_load(blocks(page("backup.md"), "yaml")[0])["rules"]
    assert granted["verbs"] == ["list"]
    assert all(
        any(resource in rule["resources"] and "list" in rule["verbs"] for rule in needed)
        for resource in granted["resources"]
    )
    assert pod["serviceAccountName"] == OBJECTS["ServiceAccount"]["metadata"]["name"]
