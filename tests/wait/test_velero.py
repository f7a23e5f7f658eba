"""What the manual's Velero commands select. test_e2e_keep_available.py restores a namespace."""

import pytest

from tests.examples.shell import blocks, page
from tests.fakes.programs import velero


@pytest.mark.parametrize(
    ("resource", "namespace", "is_restored"),
    [
        ("pods", "shop", True),
        ("responderpolicies.usher.dev", "shop", True),
        ("clusterresponderpolicies.usher.dev", "", True),
        ("evictionholds.usher.dev", "shop", False),
        ("pods", "bank", False),
        ("leases.coordination.k8s.io", "usher-system", False),
        ("mutatingwebhookconfigurations.admissionregistration.k8s.io", "", False),
    ],
)
def test_manual_restores_one_namespace_and_both_kinds_of_policy(resource, namespace, is_restored):
    commands = velero.commands_of_the_manual()
    assert any(velero.selects(each, resource, namespace) for each in commands) == is_restored


def test_manual_backs_up_cluster_policies_and_restores_them_before_the_namespace():
    commands = blocks(page("backup.md"), "sh")
    backup, policies, namespace = (each.split() for each in commands if "velero" in each)
    assert backup[:3] == ["velero", "backup", "create"]
    assert "--include-cluster-resources=true" in backup
    assert "clusterresponderpolicies.usher.dev" in policies
    assert "--include-namespaces" in namespace
