"""The command that prompts a workload's controller by hand."""

import shlex

import pytest

from cluster.key import Key
from controller._add_ons.hold_records.prompts import Prompts, advice_for_new_replica_set
from rules.api import OwnerReference

WEB = Key("shop", "Deployment/web")


def advice(kind, name):
    owner = OwnerReference(kind=kind, name=name)
    return Prompts(None, is_permitted=False).with_advice("exceeded quota", WEB, owner)


@pytest.mark.parametrize("name", ["web-5f7c", "web; kubectl delete ns shop", "$(id)", "it's"])
def test_owners_name_stays_one_word_of_the_command(name):
    words = shlex.split(advice("ReplicaSet", name).partition("retry with: ")[2])
    assert words[:6] == ["kubectl", "annotate", "--overwrite", "-n", "shop", f"ReplicaSet/{name}"]


def test_no_command_is_given_for_a_controller_that_usher_does_not_know():
    assert advice("Cluster", "db") == "exceeded quota"
    assert advice_for_new_replica_set(Key("shop", "Cluster/db")) == ""
