"""Released names of this package that have moved. ``rules/_aliases.py`` describes the format."""

from rules._aliases import install

ALIASES: dict[str, str] = {
    "cli.manifests.documents": "cluster.files.documents",
    "cli.manifests.places": "cluster.files.places",
    "cli.manifests.plain_yaml": "cluster.files.plain_yaml",
    "cli.manifests.scalars": "cluster.files.scalars",
    "cli.manifests.yaml_values": "cluster.files.yaml_values",
    "cli.clients:cluster_options": "cli.settings._legacy:cluster_options",
    "cli.clients:namespace_options": "cli.settings._legacy:namespace_options",
    "cli.clients:namespace_option": "cli.settings._legacy:namespace_option",
    "cli.clients:kubeconfig_from": "cli.settings._legacy:kubeconfig_from",
    "cli.clients:namespace_from": "cli.settings._legacy:namespace_from",
    "cli.leases:lease_options": "cli.settings._legacy:lease_options",
    "cli.leases:lease_option": "cli.settings._legacy:lease_option",
    "cli.leases:lease_from": "cli.settings._legacy:lease_from",
    "cli.leases:leases_from": "cli.settings._legacy:leases_from",
    "cli.judgement.options:policy_options": "cli.settings._legacy:policy_options",
    "cli.judgement.options:guards_option": "cli.settings._legacy:guards_option",
    "cli.judgement.options:mutations_option": "cli.settings._legacy:mutations_option",
    "cli.judgement.options:policy_from": "cli.settings._legacy:policy_from",
    "cli.nodes.rates:node_rate_options": "cli.settings._legacy:node_rate_options",
    "cli.nodes.rates:lead_option": "cli.settings._legacy:lead_option",
    "cli.nodes.rates:limits_from": "cli.settings._legacy:limits_from",
    "cli.nodes.rates:lead_from": "cli.settings._legacy:lead_from",
    "cli.commands.controller:Labels": "cli.settings.values:Labels",
}

install(ALIASES)
