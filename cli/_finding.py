"""A problem or note of ``usher check``. CONTRIBUTING.md says how to add one."""

from collections.abc import Callable, Iterable
from dataclasses import KW_ONLY, dataclass, replace
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from cli.preflight.check import CheckFinding, DrainEffect, PreflightContext
from cli.preflight.pods import DrainedPod

if TYPE_CHECKING:
    from cli._check.forecast import Forecast


class Occurrence(NamedTuple):
    """The report merges the occurrences that differ only in their subject."""

    subject: str
    """As in ``shop/Deployment/web`` or ``Node/node-1``."""
    message: str
    """Worded to follow the subject."""
    remedy: str


Finder = Callable[["Forecast"], Iterable[Occurrence]]


@dataclass(frozen=True, slots=True)
class Finding:
    """It has ``find``, or else ``look`` if one pod decides it and ``usher drain`` must know it."""

    name: str
    doc: str
    """The text for ``usher explain``: one sentence, or with ``look`` a docstring like a rule's."""
    effects: tuple[DrainEffect, ...] = ()
    """Every effect that ``look`` can report."""
    look: Callable[[DrainedPod, PreflightContext], CheckFinding | None] = lambda _pod, _: None
    """Checks one pod. The forecast is built from these results."""
    ends_look: bool = False
    """Whether a result skips all later checks. Only these checks run on terminating pods."""
    is_note: bool = False
    """Whether it leaves the exit code of ``usher check`` at 0."""
    flag: str = ""
    """The flag that accepts the risk, in ``usher drain`` and in ``kubectl drain``."""
    _: KW_ONLY
    find: Finder = lambda _: ()
    """Reads the finished forecast. With ``look``, findings/preflight.py supplies it."""
    is_abridged: bool = False
    """Whether only wide output has all of its messages, because a healthy cluster has many."""


class Findings(list[Finding]):
    """Those of one module, in report order. A decorated finder's docstring becomes the ``doc``."""

    def problem(self, name: str, *, is_abridged: bool = False) -> Callable[[Finder], None]:
        return partial(self._add, Finding(name, "", is_abridged=is_abridged))

    def note(self, name: str, *, is_abridged: bool = False) -> Callable[[Finder], None]:
        return partial(self._add, Finding(name, "", is_note=True, is_abridged=is_abridged))

    def _add(self, finding: Finding, find: Finder) -> None:
        self.append(replace(finding, doc=find.__doc__ or "", find=find))
