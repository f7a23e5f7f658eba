"""``usher nodes``, and the commands of docs/node-health.md."""

import json
import re
from pathlib import Path
from typing import Any, Final
from xml.etree import ElementTree as ET

import click
import pytest
import yaml

from cli.commands import nodes
from tests.builders.node_dump import NODES, NOW, PODS, dump, node
from tests.cli.conftest import Usher
from tests.examples.shell import blocks, page, run_shell

PAGE: Final = page("node-health.md")


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    (tmp_path / "cluster.json").write_text(dump([*NODES, *PODS]))
    (outage,) = (block for block in blocks(PAGE, "yaml") if block.startswith("# outage.yaml"))
    (tmp_path / "outage.yaml").write_text(outage)
    return tmp_path


# --- the page -----------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize(
    "shown", [text for b in blocks(PAGE, "console") for text in re.split(r"(?m)^\$ ", b)[1:]]
)
def test_documented_command_prints_the_documented_output(folder: Path, shown: str) -> None:
    command, _, printed = shown.partition("\n")
    run = run_shell(command, folder)
    assert (run.stdout, run.returncode) == (printed, 0), run.stderr


@pytest.mark.slow
def test_documented_svg_commands_draw_every_zone(folder: Path) -> None:
    (script,) = (block for block in blocks(PAGE, "sh") if "svg" in block)
    run = run_shell(script, folder)
    assert run.returncode == 0, run.stderr
    pictures = [(folder / name).read_text() for name in ("outage.svg", "faster.svg")]
    assert pictures[0] != pictures[1]
    for picture in pictures:
        root = ET.fromstring(picture)
        texts = [element.text for element in root.iter() if element.tag.endswith("}text")]
        assert {"eu-1/a", "eu-1/b", "eu-1/c", "unhealthy nodes"} <= set(texts)


def test_svg_shows_evicted_and_recovered_nodes(usher: Usher, folder: Path) -> None:
    """15 nodes of the third zone have a turn; 10 of them recover, and 5 of 20 are left."""
    run = usher("nodes", "cluster.json", "--simulate", "outage.yaml", "-o", "svg")
    root = ET.fromstring(run.stdout)
    areas = [element.get("d", "") for element in root.iter() if element.get("class") == "evicted"]
    panels = [float(e.get("y", "0")) for e in root.iter() if e.get("height") == "110"]
    assert len(areas) == 1 + 3  # the legend has one, too
    assert areas[-1].endswith(f"V{panels[-1] + 110 * 15 / 20}V{panels[-1] + 110}Z")
    assert "30 evictions requested in 15 rounds, 20 withdrawn" in run.stdout


def test_help_lists_every_option_and_its_example_timeline_is_valid(
    usher: Usher, folder: Path
) -> None:
    run = usher("nodes", "--help")
    for parameter in nodes.command.params:
        for option in parameter.opts if isinstance(parameter, click.Option) else ():
            assert getattr(parameter, "hidden", False) or option in run.stdout
            assert parameter.help
    assert "\n    usher nodes" in run.stdout
    example = re.search(r"A timeline:\n(.*?)\n\n", run.stdout, re.DOTALL)
    assert example
    (folder / "outage.yaml").write_text(example[1])
    assert usher("nodes", "cluster.json", "--simulate", "outage.yaml").exit_code == 0


# --- output -------------------------------------------------------------------------------------


def shown(usher: Usher, *arguments: str, stdin: str | None = None) -> dict[str, Any]:
    run = usher("nodes", *arguments, *NOW, "-o", "json", stdin=stdin)
    assert run.exit_code == 0, run.stderr
    content: dict[str, Any] = json.loads(run.stdout)
    return content


@pytest.mark.parametrize(
    ("effects", "time"),
    [([], "12:00:00"), (["NoSchedule"], "12:05:00"), (["NoSchedule", "NoExecute"], "12:03:00")],
    ids=["hand-written", "awaits its taint", "tainted"],
)
def test_toleration_starts_with_the_taint_unless_the_dump_has_none(usher, effects, time):
    taint = {"key": "node.kubernetes.io/unreachable", "timeAdded": "2026-07-01T11:58:00Z"}
    failed = node("b", 0) | {"spec": {"taints": [taint | {"effect": each} for each in effects]}}
    (eviction,) = shown(usher, "-", stdin=dump([failed, node("b", 1)]))["evictions"]
    assert eviction["time"] == f"2026-07-01T{time}Z"


def test_json_output_has_the_documented_fields(usher: Usher, folder: Path) -> None:
    content = shown(usher, "cluster.json")
    assert (content["isDown"], content["podsKnown"]) == (False, True)
    zone = content["zones"][0]
    assert len(zone.pop("waiting")) == 11
    assert zone == {
        "region": "eu-1",
        "zone": "a",
        "state": "partial disruption",
        "nodes": 20,
        "unhealthyNodes": 12,
        "unhealthyFraction": 0.6,
        "evictionRate": 0.01,
        "budget": None,
        "next": "a-00",
    }
    assert content["evictions"][0] == {
        "time": "2026-07-01T12:00:00Z",
        "region": "eu-1",
        "zone": "a",
        "node": "a-00",
        "pods": 2,
    }
    for name in ("now", "until", *zone, "waiting", "since", "zoneChanges", "withdrawals", "pods"):
        assert f"`{name}`" in PAGE + page("file-formats.md")


def test_simulation_reports_withdrawals(usher: Usher, folder: Path) -> None:
    content = shown(usher, "cluster.json", "--simulate", "outage.yaml")
    assert len(content["withdrawals"]) == 10
    text = usher("nodes", "cluster.json", "--simulate", "outage.yaml").stdout
    assert "2026-07-01T12:06:40Z  eu-1/c  c-00: 2 pods no longer to evict\n" in text
    assert "12:00:00Z  eu-1/c  full disruption: 20 of 20 nodes unhealthy; 1 node in 10 s\n" in text


def test_flags_change_the_rates(usher: Usher, folder: Path) -> None:
    flags = ("--unhealthy-zone-threshold", "0.7", "--node-eviction-rate", "2")
    assert [zone["evictionRate"] for zone in shown(usher, "cluster.json", *flags)["zones"]] == [
        2
    ] * 3
    run = usher("nodes", "cluster.json", *NOW, *flags)
    assert "2 nodes/s" in run.stdout
    small = ("--large-cluster-size-threshold", "60")
    assert "stopped" in usher("nodes", "cluster.json", *NOW, *small).stdout
    slow = ("--secondary-node-eviction-rate", "0.02")
    assert "1 node in 50 s" in usher("nodes", "cluster.json", *NOW, *slow).stdout


def test_healthy_cluster_and_total_outage_are_explained(usher: Usher) -> None:
    healthy = dump([node("c", number) for number in range(3)])
    assert "\nNothing would be evicted until 2026-07-01T13:00:00Z.\n" in (
        usher("nodes", "-", *NOW, stdin=healthy).stdout
    )
    down = dump([node("a", number) for number in range(3)])
    assert "the control plane may be partitioned" in usher("nodes", "-", *NOW, stdin=down).stdout


def test_pods_with_an_existing_node_health_request_are_not_counted(usher: Usher) -> None:
    target = {"pod": {"name": "b-00-0", "uid": "b-00-0"}}
    spec = {"target": target, "requester": "node-health.usher.dev/controller", "intent": "Eviction"}
    request = {
        "apiVersion": "lifecycle.k8s.io/v1alpha1",
        "kind": "EvictionRequest",
        "metadata": {"name": "node-health-b-00-0", "namespace": "default"},
        "spec": spec,
    }
    others = request | {"spec": spec | {"requester": "a.io/b"}}
    renamed = request | {"metadata": {"name": "r", "namespace": "default"}}
    copy = request | {"metadata": {"name": "node-health-b-00-0", "namespace": "copy"}}
    ours = ("--node-health-requester", "a.io/b")
    for listed, flags, wanted in (
        ([request], (), 1),
        ([request], ours, 2),
        ([others], (), 2),
        ([others], ours, 1),
        ([renamed], (), 2),
        ([copy], (), 2),
        ([request, copy], (), 1),
    ):
        items = [*NODES[20:], *PODS[60:], *listed]
        found = shown(usher, "-", *flags, stdin=dump(items))
        assert found["evictions"][0]["pods"] == wanted


def test_control_characters_and_markup_in_names_are_escaped(usher: Usher) -> None:
    evil = node("a", 0)
    evil["metadata"] |= {
        "name": "\x1b[31m<b>",
        "labels": {"topology.kubernetes.io/zone": "\x1b<z>"},
    }
    text = dump([evil, node("c", 1)])
    for output in ("text", "svg", "json"):
        assert "\x1b" not in usher("nodes", "-", *NOW, "-o", output, stdin=text).stdout
    assert "<z>" not in usher("nodes", "-", *NOW, "-o", "svg", stdin=text).stdout


# --- input --------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "text",
    [
        dump(NODES),
        dump([{"metadata": n["metadata"], "status": n["status"]} for n in NODES], "NodeList"),
        yaml.safe_dump({"apiVersion": "v1", "kind": "List", "items": NODES}),
        yaml.safe_dump_all(NODES),
        "\n  " + dump([*NODES, {"apiVersion": "v1", "kind": "Namespace"}, {"kind": "x/y"}]),
    ],
    ids=["json", "typed-list", "yaml", "documents", "other-kinds"],
)
def test_nodes_are_read_from_every_dump_format(usher: Usher, text: str) -> None:
    run = usher("nodes", "-", *NOW, "-o", "json", stdin=text)
    assert run.exit_code == 0, run.stderr
    assert [zone["nodes"] for zone in json.loads(run.stdout)["zones"]] == [20, 20, 20]
    assert json.loads(run.stdout)["evictions"][0]["pods"] == 1
    assert run.stderr == "no pods in the input: one on each node is assumed\n"


def test_single_node_object_is_accepted_as_a_dump(usher: Usher) -> None:
    text = json.dumps(node("c", 0))
    assert [zone["nodes"] for zone in shown(usher, "-", stdin=text)["zones"]] == [1]


def test_nodes_and_pods_can_come_from_separate_files(usher: Usher) -> None:
    Path("nodes.json").write_text(dump(NODES))
    Path("pods.json").write_text(dump(PODS))
    assert shown(usher, "nodes.json", "pods.json")["podsKnown"]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "holds no Kubernetes object"),
        (
            dump([]),
            "the input must contain nodes; create a dump with 'kubectl get nodes,pods -A -o json'",
        ),
        ("{", "<stdin>:1: must be valid JSON: EOF"),
        ("a: [", "<stdin>:1: must be valid YAML"),
        (dump([{"kind": "Node", "metadata": {"name": 1}}]), "must be a string"),
        (dump([{"kind": "Pod", "metadata": {"name": "p"}, "spec": 1}]), "Pod 'p': spec: must be"),
    ],
)
def test_invalid_dump_exits_2_with_a_message(usher: Usher, text: str, message: str) -> None:
    run = usher("nodes", "-", stdin=text)
    assert run.exit_code == 2
    assert message in run.stderr


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "t.yaml: is empty"),
        ("events: []\n---\nevents: []", "t.yaml:3: must contain only one document"),
        ("events: [", "t.yaml:1: must be valid YAML"),
        ("events: []\nevents: []", "t.yaml:2: the key 'events' appears twice"),
        ("event: []", "t.yaml:1: event: unknown key; did you mean 'events'?"),
        ("events: [{after: 1}]", "t.yaml:1: events[0].after: unknown key"),
        ("events: 1", "t.yaml:1: events: must be a list"),
        ("events: [{state: down}]", "t.yaml:1: events[0].state: must be 'ready', 'not-ready'"),
        ("- 1", "must be a mapping"),
    ],
)
def test_invalid_timeline_exits_2_with_a_message(
    usher: Usher, folder: Path, text: str, message: str
) -> None:
    Path("t.yaml").write_text(text)
    run = usher("nodes", "cluster.json", "--simulate", "t.yaml")
    assert run.exit_code == 2
    assert message in run.stderr


def test_bad_arguments_exit_2_with_a_message(usher: Usher, folder: Path) -> None:
    for arguments, message in (
        (("--kubeconfig", "nowhere"), "nowhere: there is no such kubeconfig"),
        (("cluster.json", "--kubeconfig", "x"), "cannot be combined with FILE"),
        (("nowhere.json",), "no such file or directory"),
        (("cluster.json", "--simulate", "nowhere.yaml"), "No such file or directory"),
        (("-", "--simulate", "-"), "standard input can be read only once"),
        (("cluster.json", "--unhealthy-zone-threshold", "0"), "not in the range"),
    ):
        run = usher("nodes", *arguments, stdin="")
        assert run.exit_code == 2
        assert message in run.stderr
