"""What a drain shows: tables that fit the screen, and one line or object for each change."""

import json
from datetime import timedelta
from typing import Final

import pytest
from rich.console import Console

from cli.drain import preflight_text, progress_text
from cli.drain.planning import DrainProgress, DrainState, RemainingPod, drain_progress
from cli.drain.printer import DrainPrinter
from cli.forecast.preflight.check import PreflightContext
from cli.forecast.preflight.results import check_pod
from cli.status.overview import Overview
from drain.objects.key import Key
from tests.builders.drained_pods import FAILOVER, NOW, PROXY, annotated, budget, owner, pod
from tests.cli.conftest import Usher
from tools.generate import status_scene as scene

ROWS: Final = 24
EVICTING: Final = tuple(
    pod(eviction.pod.name, uid=eviction.uid, namespace="db")
    for eviction in scene.overview().evictions
)
BARE: Final = RemainingPod(Key("shop", "bare"), "u", "node-1", "has no controller")


def progress(*left: RemainingPod, gone: int = 30) -> DrainProgress:
    return drain_progress(scene.overview(), DrainState((pod("due"),), EVICTING, left, gone))


def lines(progress: DrainProgress, columns: int, rows: int = ROWS) -> list[str]:
    console = Console(width=columns, height=rows, force_terminal=True, color_system=None)
    with console.capture() as capture:
        console.print(progress_text.render(progress, rows))
    return capture.get().splitlines()


@pytest.mark.parametrize("columns", [80, 140])
def test_each_pod_gets_one_line_within_the_terminal_width(columns: int) -> None:
    shown = lines(progress(BARE), columns)
    assert all(len(line) <= columns for line in shown)
    header = next(place for place, line in enumerate(shown) if line.startswith("POD "))
    pods = [line.split()[0] for line in shown[header + 1 :] if not line.startswith(" ")]
    assert pods[0] == "shop/bare"
    assert pods[-1] == "shop/due"
    assert len(pods) == len(EVICTING) + 2
    spans = [eviction.waiting_since for eviction in progress().overview.evictions[:-1]]
    assert spans == sorted(spans), "the slow ones come first"


def test_small_terminal_shows_the_slowest_pods_and_counts_the_rest() -> None:
    shown = lines(progress(), 80, rows=8)
    assert len(shown) < 8
    assert shown[-1] == "and 3 more"


def test_summary_line_shows_counts_and_the_estimated_end() -> None:
    assert progress_text.summary_line(progress(BARE)) == (
        "30 of 38 pods are gone; 1 not evicted; responders expect to finish in 5m"
    )


def test_missing_leader_or_paused_controller_gives_a_warning() -> None:
    silent = scene.read_leader_status(scene.LEASE, scene.lease(silent=60), scene.NOW)
    (warning,) = progress_text.warnings(scene.overview(leadership=silent))
    assert "no leader" in warning
    paused = scene.read_leader_status(
        scene.LEASE, scene.lease(**{"usher.dev/paused": "storage"}), scene.NOW
    )
    (warning,) = progress_text.warnings(scene.overview(leadership=paused))
    assert "storage" in warning
    assert (
        lines(progress()._replace(overview=scene.overview(leadership=paused)), 80)[0]
        in warning + " " * 80
    )


def test_piped_output_has_a_line_for_each_change(capsys: pytest.CaptureFixture[str]) -> None:
    first = progress()
    last = drain_progress(scene.overview(evictions=[]), DrainState((), (), (), 37))
    with DrainPrinter(as_json=False).progress() as show:
        for each in (first, first, last):
            show(each)
    printed = capsys.readouterr().out.splitlines()
    assert sum(line.endswith(": gone") for line in printed) == len(EVICTING) + 1
    assert sum("waiting for" in line for line in printed) == 3


def test_json_output_has_one_object_per_change_and_a_summary(
    capsys: pytest.CaptureFixture[str],
) -> None:
    screen = DrainPrinter(as_json=True)
    with screen.progress() as show:
        show(progress(BARE))
    screen.print_summary(progress(BARE))
    *changes, last = map(json.loads, capsys.readouterr().out.splitlines())
    assert all(change.keys() in ({"time", "pod"}, {"time", "controller"}) for change in changes)
    assert last["left"][0] == {
        "namespace": "shop",
        "name": "bare",
        "uid": "u",
        "node": "node-1",
        "reason": "has no controller",
    }
    assert len(last["left"]) == len(EVICTING) + 2


def test_preflight_shows_a_pods_responders_pdb_timeout_and_remarks() -> None:
    surroundings = PreflightContext(NOW, budgets=(budget(),), heard=frozenset({PROXY}))
    outlook = check_pod(pod("db-0", annotations=annotated(FAILOVER, PROXY)), surroundings)
    console = Console(width=140)
    with console.capture() as capture:
        console.print(preflight_text.render([outlook]))
    shown = capture.get()
    assert outlook.total_timeout == timedelta(minutes=40)
    for expected in ("shop/db-0", PROXY, FAILOVER, "web: 0", "40m", "[spent-budget]", "[unheard-"):
        assert expected in shown


def test_pods_with_the_same_preflight_finding_share_a_line() -> None:
    bare = [check_pod(pod(f"p-{n}", ownerReferences=[]), PreflightContext(NOW)) for n in range(7)]
    console = Console(width=200)
    with console.capture() as capture:
        console.print(*preflight_text.render_findings(bare))
    assert capture.get().count("[bare-pod]") == 1
    assert "shop/p-4 and 2 more: each has no controller" in capture.get()


def preflight_lines(*pods, is_dry_run):
    """The output for ``pods`` among 135 others, of which one is blocked by its PDB."""
    others = [pod(f"api-{n}", labels={}) for n in range(134)]
    context = PreflightContext(NOW, budgets=(budget(),))
    results = [check_pod(each, context) for each in (*others, pod(), *pods)]
    console = Console(width=300)
    with console.capture() as capture:
        console.print(preflight_text.render(results, is_dry_run=is_dry_run))
    return [line.strip() for line in capture.get().splitlines()]


@pytest.mark.parametrize(
    ("fields", "flag"),
    [
        ({"ownerReferences": []}, "--force"),
        ({"ownerReferences": [owner("DaemonSet")]}, "--ignore-daemonsets"),
        ({"volumes": [{"emptyDir": {}}]}, "--delete-emptydir-data"),
    ],
)
def test_refused_drain_prints_the_cause_first_and_names_the_flag_that_allows_it(fields, flag):
    refused = pod("debug", labels={}, **fields)
    heading, cause, *rest = preflight_lines(refused, is_dry_run=False)
    assert (heading, rest) == ("Cannot drain:", ["", "Nothing was changed."])
    assert cause.startswith("shop/debug ")
    assert f"use {flag} to" in cause

    dry_run = preflight_lines(refused, is_dry_run=True)
    assert dry_run[:4] == [heading, cause, "", "136 pods to evict on node-1."]
    assert "Blocked:" in dry_run
    assert dry_run[-1] == "The drain would not start; see 'Cannot drain' above."


def test_dry_run_of_an_allowed_drain_begins_with_the_number_of_pods():
    lines = preflight_lines(is_dry_run=True)
    assert lines[0] == "135 pods to evict on node-1."
    assert "[spent-budget]" in lines[-1]


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["drain"], "specify either node names or --selector"),
        (["drain", "node-1", "-l", "a=b"], "specify either node names or --selector"),
        (["drain", "node-1", "--then-evict"], "--then-evict needs a --deadline"),
        (["drain", "node-1", "--deadline", "soon"], "must be a duration"),
        (["evict"], "Missing argument 'POD...'"),
    ],
)
def test_bad_arguments_exit_2_with_a_message(
    usher: Usher, arguments: list[str], message: str
) -> None:
    run = usher(*arguments, "--kubeconfig", "none")
    assert run.exit_code == 2
    assert message in run.stderr


def test_dry_run_without_pods_names_its_nodes_and_its_pod_selector(capsys):
    printer = DrainPrinter(as_json=False, pod_selector="app=web")
    printer.print_preflight((), Overview(NOW, None, []), nodes=["node-1"])
    assert capsys.readouterr().out == "0 pods to evict on node-1 (only pods with app=web).\n"


@pytest.mark.parametrize("as_json", [False, True])
def test_message_is_no_command_in_the_log_of_a_ci_job(
    capsys: pytest.CaptureFixture[str], *, as_json: bool
) -> None:
    stuck = RemainingPod(Key("shop", "db-0"), "u", "node-1", "was denied: ##[error]no")
    DrainPrinter(as_json=as_json).print_summary(progress(stuck))
    output = capsys.readouterr().out
    assert "[error]no" in output
    assert "##[" not in output
