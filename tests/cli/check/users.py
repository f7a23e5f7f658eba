"""Runs ``usher`` as a user of a real control plane, and creates such users."""

import json
import subprocess

from tests.e2e.quick_usher import usher_command
from tools.generate.rendering import render


def run(cluster, *arguments, identity="admin"):
    kubeconfig = str(cluster.plane.kubeconfig(identity))
    command = [*usher_command(), *arguments, "--kubeconfig", kubeconfig]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def chart_role(name):
    (role,) = (each for each in render({}).all("ClusterRole") if each["metadata"]["name"] == name)
    return role["rules"]


def kubeconfig_of(cluster, user):
    document = json.loads(cluster.plane.kubeconfig().read_text())
    accounts = "/api/v1/namespaces/default/serviceaccounts"
    assert cluster.api("POST", accounts, {"metadata": {"name": user}}).ok
    answer = cluster.api("POST", f"{accounts}/{user}/token", {"spec": {}})
    document["users"][0]["user"] = {"token": answer.body["status"]["token"]}
    path = cluster.plane.folder / f"{user}.kubeconfig"
    path.write_text(json.dumps(document))
    return path


def account(user):
    return f"system:serviceaccount:default:{user}"
