"""Print a drain: a live table on a terminal, otherwise lines or JSON."""

import json
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import contextmanager
from datetime import datetime
from typing import Final

from rich.console import Console, RenderableType
from rich.live import Live
from rich.text import Text

from cli.drain import preflight_text, progress_text
from cli.drain.as_json import departed_pods_json, preflight_json, remaining_pods_json
from cli.drain.drain import Show
from cli.drain.outcomes import DepartedPod, describe_departures
from cli.drain.planning import DrainProgress, RemainingPod, remaining_pods
from cli.drain.spec import DrainSpec
from cli.drain.volumes import occupied_nodes
from cli.drain.withdrawal import WithdrawalResult
from cli.forecast.prediction.interruptions import Interruption
from cli.forecast.preflight.results import PreflightResult
from cli.status.as_json import change_json
from cli.status.changes import changes
from cli.status.lines import change_line
from cli.status.overview import Overview
from cli.terminal.log_lines import echo_inert
from rules.text.texts import pluralize, printable
from rules.text.times import format_time
lazy from cli.forecast.prediction.outages import Outage

_PIPE_WIDTH: Final = 10_000
"""The console width for pipes, wide enough that no line wraps."""


class DrainPrinter:
    def __init__(self, *, as_json: bool, pod_selector: str = "") -> None:
        self._as_json = as_json
        self._scope = printable(f" (only pods with {pod_selector})") if pod_selector else ""
        console = Console()
        self._console = console if console.is_terminal else Console(width=_PIPE_WIDTH)
        self._has_warned_of_deadline = False
        self._was_standing_down: bool | None = None

    def print_preflight(
        self,
        outlooks: tuple[PreflightResult, ...],
        overview: Overview,
        *,
        is_dry_run: bool = True,
        interruptions: Collection[Interruption] = (),
        outages: Sequence[Outage] = (),
        nodes: Sequence[str] = (),
    ) -> None:
        """Print a dry run or a refusal, and warn if no controller is active."""
        if self._as_json:
            echo_inert(json.dumps(preflight_json(outlooks, outages)))
        else:
            self._print(
                preflight_text.render(
                    outlooks,
                    is_dry_run=is_dry_run,
                    interruptions=interruptions,
                    outages=outages,
                    nodes=nodes,
                    scope=self._scope,
                )
            )
        _warn(progress_text.warnings(overview))

    def warn_of_suspended_deadline(self, deadline: datetime | None, overview: Overview) -> None:
        """Warn once if the controller will not enforce ``deadline`` in time."""
        resume = overview.leadership.settings.deadlines_resume if overview.leadership else None
        if self._has_warned_of_deadline or deadline is None or resume is None:
            return
        if resume > max(deadline, overview.now):
            self._has_warned_of_deadline = True
            warning = (
                "Controller: after an outage or a clock jump, it enforces no deadline before "
                f"{format_time(resume)}. Until then, --deadline stops no responder and no "
                "eviction that was already requested."
            )
            _warn([warning])

    def warn_of_stand_down(self, spec: DrainSpec, overview: Overview) -> None:
        """Warn if Usher begins to stand down during the drain, after the preflight has passed."""
        if overview.leadership is None:
            return
        before = self._was_standing_down
        self._was_standing_down = bool(overview.leadership.stood_down)
        if self._was_standing_down and before is False:
            ignored = "".join(f" It ignores {flag}." for flag in spec.flags_that_upstream_ignores)
            warning = (
                f"Controller: Kubernetes' own controller now handles Evictions.{ignored} "
                "Run 'usher check' to see which policies still hold."
            )
            _warn([warning])

    def print_volume_wait(self, line: str) -> None:
        if self._as_json or not self._console.is_terminal:
            _warn([line])
        else:  # above the live table
            self._print(Text(line))

    def print_findings(
        self, outlooks: tuple[PreflightResult, ...], *, interruptions: Collection[Interruption] = ()
    ) -> None:
        findings = list(preflight_text.render_findings(outlooks, interruptions=interruptions))
        if findings and not self._as_json:
            self._print(*findings, "")

    @contextmanager
    def progress(
        self, nodes: Iterable[str] = (), *, unconfirmed: Iterable[str] = ()
    ) -> Iterator[Show]:
        """Yield a callback that shows the progress, and reports each of ``nodes`` once drained.

        Each call reads ``unconfirmed`` again: the nodes whose volumes may still be attached.
        """
        undrained = list(() if self._as_json else nodes)
        with self._pod_progress() as show_pods:

            def show(progress: DrainProgress) -> None:
                show_pods(progress)
                occupied = occupied_nodes(progress.standing).union(unconfirmed)
                for node in [each for each in undrained if each not in occupied]:
                    undrained.remove(node)
                    self._print(Text(f"node/{node} drained"))

            yield show

    @contextmanager
    def _pod_progress(self) -> Iterator[Show]:
        console = self._console
        if self._as_json or console.is_dumb_terminal or not console.is_terminal:
            yield _StatusChangePrinter(as_json=self._as_json).show
            return
        with Live(
            console=console, auto_refresh=False, transient=True, vertical_overflow="crop"
        ) as live:
            yield lambda progress: live.update(
                progress_text.render(progress, console.height), refresh=True
            )

    def print_summary(self, progress: DrainProgress, departed: Sequence[DepartedPod] = ()) -> None:
        left = remaining_pods(progress)
        if self._as_json:
            echo_inert(json.dumps(remaining_pods_json(left) | departed_pods_json(departed)))
            return
        echo_inert(progress_text.summary_line(progress) + self._scope)
        if left:
            self._print("\nRemaining pods:", *_render_remaining_pods(left))
        for line in describe_departures(departed):
            echo_inert(line)

    def print_withdrawal(self, result: WithdrawalResult, *, is_dry_run: bool) -> None:
        """Print what ``--withdraw`` did, and whose requests remain."""
        if self._as_json:
            done = {"withdrawn": result.count, "uncordoned": result.uncordoned}
            echo_inert(json.dumps(done | remaining_pods_json(result.left)))
            return
        suffix = " (dry run)" if is_dry_run else ""
        for node in result.uncordoned:
            echo_inert(f"node/{node} uncordoned{suffix}")
        echo_inert(f"{pluralize(result.count, 'request')} withdrawn{self._scope}{suffix}")
        self._print(*_render_remaining_pods(result.left))
        _warn(
            f"Stop the drain that {printable(caller)} runs: a retry requests the eviction again."
            for caller in result.callers
        )

    def _print(self, *parts: RenderableType) -> None:
        for part in parts:
            if self._console.is_terminal:
                self._console.print(part)
            else:
                with self._console.capture() as capture:
                    self._console.print(part, soft_wrap=True)
                echo_inert(capture.get().removesuffix("\n"))


class _StatusChangePrinter:
    def __init__(self, *, as_json: bool) -> None:
        self._as_json = as_json
        self._before: Overview | None = None

    def show(self, progress: DrainProgress) -> None:
        before = self._before
        if before is None or before.unknown != progress.overview.unknown:
            _warn(f"Unknown: {reason}" for reason in progress.overview.unknown)
        for change in changes(before, progress.overview):
            echo_inert(json.dumps(change_json(change)) if self._as_json else change_line(change))
        self._before = progress.overview


def _render_remaining_pods(pods: Iterable[RemainingPod]) -> Iterator[RenderableType]:
    return preflight_text.group_by_message((each.pod, each.reason) for each in pods)


def _warn(warnings: Iterable[str]) -> None:
    for warning in warnings:
        echo_inert(warning, err=True)
