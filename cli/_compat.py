"""Released names of this package that have moved. ``rules/_aliases.py`` describes the format."""

from rules._aliases import install

ALIASES: dict[str, str] = {
    "cli.manifests.documents": "cluster.files.documents",
    "cli.manifests.places": "cluster.files.places",
    "cli.manifests.plain_yaml": "cluster.files.plain_yaml",
    "cli.manifests.scalars": "cluster.files.scalars",
    "cli.manifests.yaml_values": "cluster.files.yaml_values",
}

install(ALIASES)
