"""Evaluate recorded admission requests, and print the responses or how they changed."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from datetime import datetime
from itertools import chain, zip_longest
from typing import Annotated, Any, NamedTuple

import click
import msgspec

from cli.command_line.installation_options import InstallationOptions
from cli.command_line.model import Option
from cli.command_line.options import PATH
from cli.command_line.policy_options import GuardOptions
from cli.command_line.values import Now
from cli.manifests.json_lines import JsonLine
from cli.manifests.sources import STANDARD_INPUT, Source, find_sources
from cli.replay.recordings import (
    read_recorded_review,
    read_recording,
    response_differences,
    summarize_response,
)
from cli.terminal.exits import BAD_INPUT, CLEAN, VIOLATIONS, InputError
from cli.terminal.log_lines import echo_inert
from cli.terminal.progress import progress_bar_if_piped
from cli.validation.objects.rbac.authorizer import Authorizer
from cli.validation.objects.rbac.options import RbacOptions
from cli.validation.objects.rbac.reading import RbacManifests
from cli.validation.report.skipped_guards import RBAC, USER, explain_skipped_guards
from cluster import clock
from rules.evaluate import ADMITTED, EnforcementPolicy, Validation
from rules.model.decode import DecodeError
from rules.model.facts import Facts
from rules.rule_parts.installation import WITHOUT_CHART
from rules.text.texts import pluralize, printable
from webhook.policy_warnings import with_effectiveness
from webhook.response import respond
from webhook.review import decode
from webhook.type_errors import type_error_verdict
from webhook.unjudged import skipped_guard_warnings, unjudged_warnings


class ReplayOptions(RbacOptions, GuardOptions, InstallationOptions):
    files: tuple[str, ...] = ()
    now: Now = None
    diff: Annotated[
        str | None,
        Option(
            "Compare with the recorded responses in this file, and print the differences in the "
            "decision and its causes. Without another FILE it must contain the requests too, as "
            "'usher serve --record' writes them.",
            type=PATH,
            metavar="FILE|-",
        ),
    ] = None
    fail_on_deny: Annotated[bool, Option("Exit with 1 if a request is denied.")] = False
    pod_policies: Annotated[
        bool,
        Option(
            "Whether policies add responders to pods. The default is that of 'usher serve', so "
            "that its recording replays without flags."
        ),
    ] = WITHOUT_CHART.pod_policies

    def flag_conflicts(self) -> Iterator[str]:
        yield from super().flag_conflicts()
        if not self.files and not self.diff:
            yield "name a FILE, or '-' for standard input"
        if (*self.files, self.diff, *self.rbac).count(STANDARD_INPUT) > 1:
            yield "standard input ('-') can be read only once"


def replay(options: ReplayOptions) -> int:
    """Run ``usher replay`` and return its exit code."""
    files = options.files or tuple(filter(None, [options.diff]))
    responses_file = options.diff if options.files else None
    policy = options.policy()
    authorizer = _read_rbac(options.rbac, options.namespace) if options.rbac else None
    now = options.now or clock.now()
    recorded = chain.from_iterable(read_recording(Source(file)) for file in files)
    lines = progress_bar_if_piped(recorded, "Replaying")
    counts = _ReplayCounts()
    responses = (_replay_line(line, policy, authorizer, now, counts) for line in lines)
    if options.diff is None:
        for replayed in responses:
            echo_inert(msgspec.json.encode(replayed.content, enc_hook=str).decode())
    else:
        _print_response_diffs(responses, responses_file, counts)
    if counts.unanswered:
        given = [USER] if authorizer is None else [USER, RBAC]
        click.echo(explain_skipped_guards(counts.unanswered, given), err=True)
    click.echo(counts.summary, err=True)
    return counts.exit_code(fail_on_deny=options.fail_on_deny)


@dataclass(slots=True)
class _ReplayCounts:
    answered: int = 0
    denied: int = 0
    bad: int = 0
    """Lines that are not a valid request or response."""
    different: int | None = None
    """Responses that differ from the recording. None without --diff."""
    unanswered: set[str] = field(default_factory=set)
    """Guards that were skipped for at least one request."""

    @property
    def summary(self) -> str:
        parts = [f"{self.answered} answered, {self.denied} of them denied"]
        if self.different is not None:
            parts.append(f"{self.different} not as recorded")
        if self.bad:
            parts.append(f"{pluralize(self.bad, 'line')} could not be read")
        return "; ".join(parts)

    def exit_code(self, *, fail_on_deny: bool) -> int:
        if self.bad:
            return BAD_INPUT
        return VIOLATIONS if self.different or (fail_on_deny and self.denied) else CLEAN


def _read_rbac(paths: Iterable[str], namespace: str) -> Authorizer:
    """Build the authorizer from --rbac. Raises InputError with every error in the manifests."""
    manifests = RbacManifests(find_sources(paths), namespace)
    errors = [
        f"{file.name}:{finding.line}:{finding.column}: {finding.text}"
        for file in manifests.reports
        for document in file.documents
        for finding in document.findings
    ]
    if errors:
        raise InputError("\n".join(("the manifests of --rbac are invalid", *errors)))
    return manifests.authorizer


class _ReplayedLine(NamedTuple):
    line: JsonLine
    content: dict[str, Any]
    """An AdmissionReview, or the error."""


def _replay_line(
    line: JsonLine,
    policy: EnforcementPolicy,
    authorizer: Authorizer | None,
    now: datetime,
    counts: _ReplayCounts,
) -> _ReplayedLine:
    try:
        recorded = read_recorded_review(line, now)
        review = decode(msgspec.json.encode(recorded.review), recorded.now)
    except DecodeError as error:
        _report_bad_line(line, error, counts)
        return _ReplayedLine(line, {"file": line.file, "line": line.number, "error": str(error)})
    verdict = ADMITTED
    if review.type_errors:
        verdict = type_error_verdict(review, policy)
    elif review.request is not None:
        validation = Validation(review.request, policy)
        facts = recorded.facts
        if authorizer is not None:
            found = authorizer.check_permissions(review.user, validation.needed_lookups())
            facts = Facts({**facts.answers, **found.answers})
        verdict = with_effectiveness(validation.verdict(facts), review, policy)
    unjudged = unjudged_warnings(review, verdict)
    for warning in unjudged:
        echo_inert(f"{line}: warning: {printable(warning)}", err=True)
    counts.answered += 1
    counts.denied += not verdict.allowed
    counts.unanswered.update(verdict.unanswered)
    # Only the response and the summary name the skipped guards.
    warnings = [*unjudged, *skipped_guard_warnings(review, verdict)]
    return _ReplayedLine(line, respond(review, verdict, warnings))


def _report_bad_line(line: JsonLine, error: DecodeError, counts: _ReplayCounts) -> None:
    counts.bad += 1
    echo_inert(f"{line}: {printable(str(error))}", err=True)


def _print_response_diffs(
    responses: Iterable[_ReplayedLine], recorded: str | None, counts: _ReplayCounts
) -> None:
    """Print how replayed responses differ from those in ``recorded`` (None: the input files)."""
    counts.different = 0
    pairs: Iterable[tuple[_ReplayedLine | None, JsonLine | None]] = (
        ((replayed, replayed.line) for replayed in responses)
        if recorded is None
        else zip_longest(responses, read_recording(Source(recorded)))
    )
    for replayed, line in pairs:
        if replayed is None:
            found = ["a recorded answer without a request"]
        elif line is None:
            found = ["no recorded answer"]
        else:
            found = _response_diffs(replayed, line, counts)
        for difference in found:
            location = replayed.line if replayed is not None else line
            echo_inert(printable(f"{location}: {difference}"))
        counts.different += bool(found)


def _response_diffs(replayed: _ReplayedLine, line: JsonLine, counts: _ReplayCounts) -> list[str]:
    try:
        recorded = summarize_response(line.load())
    except DecodeError as error:
        _report_bad_line(line, error, counts)
        return []
    if "error" in replayed.content:
        return []  # counted as a bad line already
    return list(response_differences(recorded, summarize_response(replayed.content)))
