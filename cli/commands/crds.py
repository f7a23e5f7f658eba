"""``usher crds``: the CustomResourceDefinitions that a cluster needs."""

import json
from typing import Any

import click
import yaml

from cli.command_line.options import CONTEXT_SETTINGS, common_options, output_option
from cli.crd import definitions, policy_definitions
from rules.rule_parts.mutation import ApiMode


@click.command(
    name="crds",
    context_settings=CONTEXT_SETTINGS,
    epilog="\b\nExamples:\n  usher crds | kubectl apply --server-side -f -\n"
    "  usher crds -o json > crds.json\n"
    "  usher crds --mode native | kubectl apply --server-side -f -",
)
@output_option("Print one YAML document per CRD, or one JSON List.", "yaml", "json")
@click.option(
    "--mode",
    type=click.Choice([ApiMode.CRD.value, ApiMode.NATIVE.value]),
    default=ApiMode.CRD.value,
    help="native omits the CRDs that Kubernetes serves itself.",
)
@common_options
def command(output: str, mode: str, **_logging: str) -> None:
    """Print the CustomResourceDefinitions.

    They define lifecycle.k8s.io for clusters that do not serve it natively, and the responder
    policies of usher.dev.
    """
    found = policy_definitions() if mode == ApiMode.NATIVE else definitions()
    if output == "json":
        click.echo(json.dumps({"apiVersion": "v1", "kind": "List", "items": found}, indent=2))
    else:
        text = yaml.dump_all(
            found, Dumper=_NoAliasDumper, sort_keys=False, explicit_start=True, width=100
        )
        click.echo(text, nl=False)


class _NoAliasDumper(yaml.SafeDumper):
    """A YAML dumper that repeats shared values instead of writing anchors and aliases."""

    def ignore_aliases(self, data: Any) -> bool:  # noqa: ARG002 - PyYAML's signature
        return True
