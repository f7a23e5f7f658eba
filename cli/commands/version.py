"""``usher version``: print version information."""

import json

import click

from cli.command_line.options import CONTEXT_SETTINGS, common_options, output_option
from cluster.release import VERSION
from rules.model.api import API_VERSION, UPSTREAM_VERSION


@click.command(
    name="version",
    context_settings=CONTEXT_SETTINGS,
    epilog="\b\nExamples:\n  usher version\n  usher version -o json | jq -r .kubernetes",
)
@output_option("Output format.", "text", "json")
@common_options
def command(output: str, **_logging: str) -> None:
    """Print the versions of Usher and of its Kubernetes rules.

    The built-in rules make the same admission decisions as that Kubernetes release.
    """
    if output == "json":
        versions = {"version": VERSION, "kubernetes": UPSTREAM_VERSION, "api": API_VERSION}
        click.echo(json.dumps(versions, indent=2))
        return
    click.echo(
        f"usher {VERSION}: admission rules of Kubernetes {UPSTREAM_VERSION} for {API_VERSION}"
    )
