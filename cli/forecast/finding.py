"""A problem or note of ``usher check``. tests/recipes/README.md says how to add one."""

from collections.abc import Callable, Iterable
from dataclasses import KW_ONLY, dataclass
from typing import Final, NamedTuple, TypedDict, Unpack

from cli.forecast.prediction.forecast import Forecast
from cli.forecast.preflight.check import PreflightCheck

REMEDY_LABEL: Final = "Remedy:"


class Occurrence(NamedTuple):
    """The report merges the occurrences that differ only in their subject."""

    subject: str
    """As in ``shop/Deployment/web`` or ``Node/node-1``."""
    message: str
    """Worded to follow the subject."""
    remedy: str


type Finder = Callable[[Forecast], Iterable[Occurrence]]


@dataclass(frozen=True, slots=True)
class Finding:
    name: str
    doc: str
    """For ``usher explain`` and the manual: the meaning, and a paragraph with ``REMEDY_LABEL``."""
    find: Finder
    _: KW_ONLY
    is_note: bool = False
    """Whether it leaves the exit code of ``usher check`` at 0."""
    is_abridged: bool = False
    """Whether only wide output has all of its messages, because a healthy cluster has many."""
    is_wide_only: bool = False
    """Whether text output has it only if it is wide, because it applies to most workloads."""
    flag: str = ""
    """The flag of ``kubectl drain`` that accepts the risk."""
    explains_hang: bool = False
    """Whether it says why its subject can hang a drain. ``usher drain`` then quotes it."""


class _Options(TypedDict, total=False):
    is_abridged: bool
    is_wide_only: bool
    explains_hang: bool


class Findings(list[Finding]):
    """Those of one module, in report order. A decorated finder's docstring becomes the ``doc``."""

    def problem(self, name: str, **options: Unpack[_Options]) -> Callable[[Finder], None]:
        return lambda find: self.append(Finding(name, find.__doc__ or "", find, **options))

    def note(self, name: str, **options: Unpack[_Options]) -> Callable[[Finder], None]:
        return lambda find: self.append(
            Finding(name, find.__doc__ or "", find, is_note=True, **options)
        )


def finding_of(check: PreflightCheck, find: Finder) -> Finding:
    """Return the finding that reports the results of a preflight check."""
    return Finding(
        check.name,
        check.doc,
        find,
        is_note=check.is_note,
        flag=check.flag,
        explains_hang=check.explains_hang,
    )
