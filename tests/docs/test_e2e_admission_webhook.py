"""The commands of docs/admission-webhook.md, as typed, with the real chart."""

import json
import re

import pytest
import yaml

from tests.chart.release import Release
from tests.chart.shared_release import SMALL, cluster
from tests.docs.answer import Answer, Terminal
from tests.e2e.waiting import eventually
from tests.examples.shell import blocks, page

__all__ = ["cluster"]
pytestmark = pytest.mark.e2e


def section(heading):
    return Answer("admission-webhook.md", heading)


def transcript(answer):
    """Return each command of the section's console block, with the output that the page shows."""
    (block,) = answer.blocks("console")
    return [tuple(each.split("\n", 1)) for each in re.split(r"(?m)^\$ ", block)[1:]]


def with_test_values(text):
    """Add the values that make a release small, and patient on a loaded machine."""
    values = yaml.safe_load(text)
    patient = {
        "registration.validating.timeoutSeconds": 30,
        "registration.mutating.timeoutSeconds": 30,
        "probes.readiness.failureThreshold": 30,
    }
    for path, value in (SMALL | patient).items():
        *parents, name = path.split(".")
        group = values
        for parent in parents:
            group = group.setdefault(parent, {})
        group[name] = value
    return yaml.safe_dump(values)


def await_output(terminal, command, expected):
    """Repeat a dry run until it prints ``expected``: a new webhook is not called at once."""
    eventually(lambda: expected in terminal.run(f"{command} || true"), f"{command}: {expected}")


def install(cluster, terminal):
    answer = section("Install")
    (values,) = answer.blocks("yaml")
    (flags,) = re.findall(r"`(--values [^`]+)`", answer.text)
    (commands,) = Answer("install.md", "The chart").blocks("sh")
    helm, kubectl, rollout = commands.partition("\nkubectl")
    terminal.files["webhook-only.yaml"] = with_test_values(values)
    terminal.run(f"{helm} {flags}{kubectl}{rollout}")
    cluster.await_rollout()
    (pod,) = cluster.pods()
    containers = [*pod["spec"]["initContainers"], *pod["spec"]["containers"]]
    assert {container["name"] for container in containers} == {"certs", "webhook"}
    assert not [name for name in Release(cluster).webhooks() if "gate" in name]


def see_a_denial(terminal):
    ((command, shown),) = transcript(section("See a denial"))
    await_output(terminal, command, shown)


def see_a_mutation(cluster, terminal):
    answer = section("See a mutation")
    (terminal.files["request.yaml"],) = answer.blocks("yaml")
    (start, started), (request, shown) = transcript(answer)
    assert terminal.run(start) == started
    uid = cluster.call("GET", "/api/v1/namespaces/default/pods/web")["metadata"]["uid"]
    await_output(terminal, request, shown.strip().replace(json.loads(shown)["uid"], uid))


def roll_out_the_guards(cluster, terminal):
    answer = section("Roll out the guards")
    step, enforce = answer.blocks("sh")
    # Jane may create requests, but may neither evict the pod nor use the requester's name.
    terminal.run("kubectl create role requests --verb=create --resource=evictionrequests")
    terminal.run("kubectl create rolebinding jane --role=requests --user=jane")
    request = "kubectl create --dry-run=server -f request.yaml --as jane"
    await_output(terminal, request, "drain-web created (server dry run)")

    (pod,) = cluster.pods()
    name = pod["metadata"]["name"]
    eventually(lambda: "requester-identity" in cluster.log(name, "webhook"), "it is logged")
    lines = cluster.log(name, "webhook").splitlines()
    audited = "".join(line for line in lines if "audited" in line)
    assert "eviction-right" in audited
    assert "requester-identity" in audited

    # The step's file turns the gate on, and the command must keep it off.
    steps = blocks(page("guards.md"), "yaml")
    terminal.files["2-truth.yaml"] = next(each for each in steps if "2-truth.yaml" in each)
    rendered = terminal.run(f"{step.strip()} --dry-run=client")
    assert "--gate=off" in rendered
    assert "--enforce=responder-identity=audit" in rendered

    terminal.run(enforce)
    cluster.await_rollout()
    await_output(terminal, request, "spec.requester: Forbidden")
    assert Release(cluster).webhooks()["validate.usher.dev"]["failurePolicy"] == "Fail"


def test_webhook_guide_works_from_install_to_cleanup(cluster, tmp_path):
    terminal = Terminal(cluster, tmp_path)
    install(cluster, terminal)
    see_a_denial(terminal)
    see_a_mutation(cluster, terminal)
    roll_out_the_guards(cluster, terminal)
    (validate,) = section("Validate the same manifests in CI").blocks("sh")
    ((_, denial),) = transcript(section("See a denial"))
    assert denial.partition(" is invalid: ")[2].strip() in terminal.run(validate, exit_code=1)
    (clean_up,) = section("Clean up").blocks("sh")
    terminal.run(clean_up)
