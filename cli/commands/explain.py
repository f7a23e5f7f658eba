"""``usher explain``: the rules reference."""

import json
import re
from collections.abc import Iterable, Iterator
from typing import Any, Final

import click
from msgspec import to_builtins

from cli.command_line.options import CONTEXT_SETTINGS, common_options, output_option
from cli.explain.findings import finding_docs, reported_findings
from cli.explain.reference import HEADINGS, INTRODUCTIONS, TIERS, drain_effect, rule_docs
from cli.forecast.catalog import FINDINGS
from cli.terminal.exits import InputError
from cli.terminal.suggestions import did_you_mean
from cli.validation.report.rule_docs import RuleDoc
from rules import FAMILIES
from rules.text.hazards import find_hazards, link_restarts
from rules.text.texts import printable


@click.command(
    name="explain",
    context_settings=CONTEXT_SETTINGS,
    epilog="\b\nExamples:\n  usher explain\n  usher explain single-active\n"
    "  usher explain -o markdown > docs/rules.md",
)
@click.argument(
    "rule",
    required=False,
    shell_complete=lambda _, __, incomplete: [r for r in rule_docs() if r.startswith(incomplete)],
)
@output_option("Output format.", "text", "json", "markdown")
@common_options
def command(rule: str | None, output: str, **_: Any) -> None:
    """Explain a rule, or list all of them.

    RULE is an id from a denial, a finding, a log line or a metric. It can also be a rule family:
    immutability, list-lengths, priority-range, reserved-band, single-active or
    responder-only-status.
    """
    chosen = _select_rule_docs(rule)
    if output == "json":
        click.echo(json.dumps({"rules": to_builtins(chosen)}, indent=2))
    elif output == "markdown":
        click.echo("\n".join(_render_markdown(chosen, is_manual=rule is None)))
    else:
        click.echo("\n".join(_render_list(chosen) if rule is None else _render_details(chosen)))


def _select_rule_docs(name: str | None) -> list[RuleDoc]:
    if name is None:
        return list(rule_docs().values())
    known = rule_docs() | finding_docs()
    if name not in known and name not in FAMILIES:
        hint = did_you_mean(name, [*known, *FAMILIES]) or "; 'usher explain' lists all of them"
        raise InputError(f"no rule '{printable(name)}'{hint}")
    return [known[rule] for rule in FAMILIES.get(name, [name])]


def _render_list(chosen: list[RuleDoc]) -> Iterator[str]:
    width = max(len(entry.name) for entry in chosen)
    yield click.style("Rule families: The main rules of the eviction API, by topic.", bold=True)
    for family, members in FAMILIES.items():
        yield f"  {family:{width}}  {', '.join(members)}"
    yield ""
    for tier, headline in TIERS.items():
        yield click.style(headline, bold=True)
        for entry in chosen:
            if entry.tier == tier:
                is_plain = tier in ("built-in", "mutation")
                enforcement = "" if is_plain else f" ({entry.enforcement})"
                yield f"  {entry.name:{width}}  {entry.requirement}{enforcement}"
                applies = "; ".join(entry.applies)
                yield click.style(f"  {'':{width}}  {applies}", dim=True)
        yield ""
    others = (name for name in FINDINGS if name not in rule_docs())
    yield f"Findings of 'usher check': {', '.join(others)}"
    yield "More about one of them: usher explain RULE"


def _render_details(chosen: list[RuleDoc]) -> Iterator[str]:
    for entry in chosen:
        if entry is not chosen[0]:
            yield ""
        yield click.style(entry.name, bold=True)
        yield f"  {entry.requirement}"
        if entry.details:
            yield ""
            yield from (f"  {line}".rstrip() for line in entry.details.splitlines())
        yield ""
        for label, text in _rule_doc_sections(entry):
            yield f"  {click.style(f'{label}:', bold=True)} {text}"
        for number, field in enumerate(entry.fields):
            yield f"  {click.style('Declared by:', bold=True) if not number else ' ' * 12} {field}"
        for hazard in find_hazards([" ".join(entry.details.split()), entry.why]):
            yield f"\n  {click.style(hazard.label, bold=True)} {hazard.explanation}"
        if entry.example:
            # Not indented, so that multi-document YAML can be pasted unchanged.
            yield f"\n  {click.style('Example:', bold=True)}\n\n{entry.example}"


def _rule_doc_sections(entry: RuleDoc) -> Iterator[tuple[str, str]]:
    facts = {
        "Why": entry.why,
        "Admitted": entry.admitted,
        "Refused": entry.refused,
        "Before": entry.before,
        "After": entry.after,
        "Source": entry.source,
        "Enforcement": _describe_enforcement(entry),
        "Applies to": "; ".join(entry.applies),
    }
    return ((label, text) for label, text in facts.items() if text)


def _describe_enforcement(entry: RuleDoc) -> str:
    return {
        "built-in": "always denied",
        "mutation": "",
        "finding": f"{entry.enforcement}, in 'usher check', which prints a remedy for each case",
        "guard": f"{entry.enforcement}; change it with --enforce {entry.name}=MODE",
        "check": f"{entry.enforcement}, in 'usher validate'",
        "reason": f"{entry.enforcement}, in 'usher drain'",
    }[entry.tier]


_PREFACE: Final = """# Rules

<!-- Generated by `usher explain -o markdown`; edit the docstrings of the rules instead. -->

Denials, warnings, logs and metrics name their rule. Rules without a source are Usher's own.
Unless its entry says otherwise, a rule, guard or check denies. A rule or guard that names no kind
applies to updates of an Eviction's status. `usher explain RULE` also prints, for most denying
guards, a manifest that avoids the denial."""
_USUAL_SCOPE: Final = ("Eviction: UPDATE of status",)
_MARKDOWN_INTRODUCTIONS: Final = {
    "check": f"{INTRODUCTIONS['check']} For YAML that kubectl reads, `json-values` "
    "[can be a warning](file-formats.md#yaml-and-json).",
    "reason": "What [`usher drain`](draining.md) can find for a pod. The reasons that "
    "`usher check` reports too are among its [findings](findings.md).",
}
_is_own_source = re.compile(r"Usher's own( \w+)?(; .*\.md)?\.|docs/.* \(Usher's own\)\.").fullmatch


def _render_markdown(chosen: list[RuleDoc], *, is_manual: bool) -> Iterator[str]:
    """Yield the entries. The manual has other pages for findings and for example manifests."""
    if is_manual:
        chosen = [entry for entry in chosen if entry.name not in reported_findings()]
    yield _PREFACE
    for tier, heading in HEADINGS.items():
        members = [entry for entry in chosen if entry.tier == tier]
        if members:
            introduction = _escape_markdown(INTRODUCTIONS.get(tier, ""))
            yield f"\n## {heading}\n\n{_MARKDOWN_INTRODUCTIONS.get(tier, introduction)}"
        for entry in members:
            yield f"\n### {entry.name}\n\n{_escape_markdown(entry.requirement)}"
            if entry.details:
                yield f"\n{_escape_markdown(entry.details)}"
            yield ""
            yield from _markdown_sections(entry)
            if entry.example and not is_manual:
                yield f"\n```yaml\n{entry.example}\n```"


def _markdown_sections(entry: RuleDoc) -> Iterator[str]:
    """Yield an entry's facts, except those that the preface, its tier or its fields imply."""
    is_scoped = entry.tier not in ("check", "reason") and not entry.fields
    scopes = (
        f"{kinds}: {'; '.join(each)}" for kinds, each in _group_by_kinds(entry.applies).items()
    )
    sections = dict(_rule_doc_sections(entry)) | {
        "Source": "" if _is_own_source(entry.source) else entry.source,
        "Enforcement": "" if entry.enforcement == "deny" else entry.enforcement,
        "Applies to": "; ".join(scopes) if is_scoped and entry.applies != _USUAL_SCOPE else "",
    }
    if entry.tier == "reason":  # The preflight admits and refuses nothing.
        sections = {"Why": entry.why, "Source": sections["Source"], "Effect": drain_effect(entry)}
    for label, text in sections.items():
        if label in ("Admitted", "Refused", "Before", "After"):
            yield f"- **{label}:** `{text}`"
        elif text:
            yield f"- **{label}:** {_escape_markdown(text)}"
    if entry.fields:
        yield "- **Fields:**"
    for kinds, fields in _group_by_kinds(entry.fields).items():
        yield f"  - {kinds}: {', '.join(f'`{field}`' for field in fields)}"


def _group_by_kinds(lines: Iterable[str]) -> dict[str, list[str]]:
    """Group the texts of ``KIND: text`` lines by the kinds that share them."""
    kinds: dict[str, list[str]] = {}
    for line in lines:
        kind, _, text = line.partition(": ")
        kinds.setdefault(text, []).append(kind)
    groups: dict[str, list[str]] = {}
    for text, sharing in kinds.items():
        groups.setdefault(", ".join(sharing), []).append(text)
    return groups


def _escape_markdown(text: str) -> str:
    """Escape Markdown syntax outside code spans, and link the warning of a restart."""
    parts = text.split("`")
    parts[::2] = [re.sub(r"<|\*\.|\[", r"\\\g<0>", prose) for prose in parts[::2]]
    linked = re.sub(r"\(docs/([\w-]+\.md#[\w-]+)\)", r"([details](\1))", "`".join(parts))
    return link_restarts(linked)
