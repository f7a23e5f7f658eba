"""The next renewal step for the stored certificates and the current time."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from fractions import Fraction
from typing import Final

import pytest
from cryptography import x509

from certs.contents import CA_KEY, CERTIFICATE, KEY, StoreContents, decode, encode, issued_at
from certs.issue import AUTHORITY_LIFETIME, CLOCK_SLACK, LEAF_LIFETIME
from certs.renewal import (
    DEFAULT_LIVES,
    RENEW_AT,
    WAIT,
    Lifetimes,
    RenewalStep,
    apply_step,
    decide,
    renewal_time,
)
from tests.fakes.certificate_cluster import NAMES, START

_LONG: Final = timedelta(days=1)
_DAY: Final = timedelta(days=1)


def _at(days: float) -> datetime:
    return START + days * _DAY


def _take(holdings: StoreContents, now: datetime, *steps: RenewalStep) -> StoreContents:
    for step in steps:
        holdings = apply_step(step, holdings, now, names=NAMES, lives=DEFAULT_LIVES)
    return holdings


_FRESH: Final = _take(StoreContents(), START, RenewalStep.ADD_AUTHORITY, RenewalStep.ISSUE_LEAF)
_ROTATING: Final = _take(_FRESH, _at(244), RenewalStep.ISSUE_LEAF, RenewalStep.ADD_AUTHORITY)
"""The leaf is of the old CA."""
_ROTATED: Final = _take(_ROTATING, _at(244), RenewalStep.ISSUE_LEAF)


def _without(holdings: StoreContents, name: str, content: bytes = b"") -> StoreContents:
    return decode({**encode(holdings), name: content})


@dataclass(frozen=True)
class _Case:
    id: str
    holdings: StoreContents
    now: datetime
    step: RenewalStep
    reason: str = ""
    agreed_for: timedelta | None = _LONG
    names: tuple[str, ...] = NAMES


_CASES: Final = [
    _Case("nothing yet", StoreContents(), START, RenewalStep.ADD_AUTHORITY, "there is no CA"),
    _Case(
        "no CA, foreign bundles", StoreContents(), START, RenewalStep.ADD_AUTHORITY, agreed_for=None
    ),
    _Case("settled", _FRESH, START, RenewalStep.NONE),
    _Case("emptied bundle", _FRESH, START, RenewalStep.WRITE_BUNDLES, agreed_for=None),
    _Case("bundles before renewal", _FRESH, _at(250), RenewalStep.WRITE_BUNDLES, agreed_for=None),
    _Case("leaf just below 2/3", _FRESH, _at(59.9), RenewalStep.NONE),
    _Case("leaf at 2/3", _FRESH, _at(60), RenewalStep.ISSUE_LEAF, "two thirds"),
    _Case("leaf expired", _FRESH, _at(90), RenewalStep.ISSUE_LEAF, "has expired"),
    _Case(
        "CA just below 2/3",
        _take(_FRESH, _at(243), RenewalStep.ISSUE_LEAF),
        _at(243.3),
        RenewalStep.NONE,
    ),
    _Case("CA at 2/3", _FRESH, _at(243.4), RenewalStep.ADD_AUTHORITY, "two thirds"),
    _Case("CA expired", _FRESH, _at(365), RenewalStep.ADD_AUTHORITY, "has expired"),
    _Case("new CA not injected", _ROTATING, _at(244), RenewalStep.WRITE_BUNDLES, agreed_for=None),
    _Case(
        "waiting", _ROTATING, _at(244), RenewalStep.NONE, "to trust", WAIT - timedelta(seconds=1)
    ),
    _Case("waited", _ROTATING, _at(244), RenewalStep.ISSUE_LEAF, "not signed by the newest", WAIT),
    _Case("rotated", _ROTATED, _at(244), RenewalStep.NONE),
    _Case("old CA still needed", _ROTATED, _at(244 + 89.9), RenewalStep.ISSUE_LEAF),
    _Case(
        "old CA done",
        _take(_ROTATED, _at(320), RenewalStep.ISSUE_LEAF),
        _at(244 + 90),
        RenewalStep.DROP_AUTHORITIES,
    ),
    _Case(
        "CA key lost", _without(_FRESH, CA_KEY), START, RenewalStep.ADD_AUTHORITY, "no usable key"
    ),
    _Case(
        "CA key of another",
        _without(_FRESH, CA_KEY, encode(_ROTATED)[CA_KEY]),
        START,
        RenewalStep.ADD_AUTHORITY,
    ),
    _Case(
        "pair lost", _without(_FRESH, KEY), START, RenewalStep.ISSUE_LEAF, agreed_for=timedelta()
    ),
    _Case(
        "pair mismatched",
        _without(_FRESH, KEY, encode(_ROTATED)[KEY]),
        START,
        RenewalStep.ISSUE_LEAF,
        "no usable serving",
    ),
    _Case(
        "pair broken in a rotation",
        _without(_ROTATING, CERTIFICATE, b"x"),
        _at(244),
        RenewalStep.NONE,
        "to trust",
        timedelta(),
    ),
    _Case(
        "pair dead in a rotation",
        _ROTATING,
        _at(340),
        RenewalStep.ISSUE_LEAF,
        "expired",
        timedelta(),
    ),
    _Case(
        "issued by a clock that was ahead",
        _FRESH,
        START - 2 * CLOCK_SLACK,
        RenewalStep.ADD_AUTHORITY,
    ),
    _Case(
        "leaf alone from the future",
        replace(_FRESH, serving=_take(_FRESH, _at(0.1), RenewalStep.ISSUE_LEAF).serving),
        START,
        RenewalStep.ISSUE_LEAF,
        "clock that is ahead",
    ),
    _Case("clock an hour behind", _FRESH, START - CLOCK_SLACK, RenewalStep.NONE),
    _Case("another name", _FRESH, START, RenewalStep.ISSUE_LEAF, "lacks the names b", names=("b",)),
    _Case("fewer names", _FRESH, START, RenewalStep.NONE, names=NAMES[:1]),
]


@pytest.mark.parametrize("case", _CASES, ids=lambda case: case.id)
def test_next_renewal_step_matches_the_table(case: _Case) -> None:
    decision = decide(
        case.holdings,
        case.now,
        names=case.names,
        agreed_for=case.agreed_for,
        lives=DEFAULT_LIVES,
    )
    assert decision.step is case.step
    assert case.reason in decision.reason
    assert decision.is_up_to_date == (case.step is RenewalStep.NONE and not case.reason)


def test_default_lifetimes_and_renewal_times() -> None:
    assert (timedelta(days=365), timedelta(days=90)) == (AUTHORITY_LIFETIME, LEAF_LIFETIME)
    assert (timedelta(hours=1), timedelta(minutes=2)) == (CLOCK_SLACK, WAIT)
    assert Fraction(2, 3) == RENEW_AT
    assert Lifetimes() == Lifetimes(AUTHORITY_LIFETIME, LEAF_LIFETIME, WAIT)
    assert _FRESH.serving is not None
    assert renewal_time(_FRESH.serving.leaf) == _at(60)
    assert issued_at(_FRESH.serving.leaf) == START


def test_rotation_keeps_the_old_ca_but_only_the_new_ca_key() -> None:
    new, old = _ROTATING.authorities
    assert (old,) == _FRESH.authorities
    assert _ROTATING.signer is not None
    assert _ROTATING.signer.certificate == new
    assert _ROTATING.issuer == old
    assert _ROTATED.issuer == new


def test_expired_ca_is_replaced() -> None:
    (only,) = _take(_FRESH, _at(365), RenewalStep.ADD_AUTHORITY).authorities
    assert only not in _FRESH.authorities


def test_cas_in_the_bundles_stay_trusted_when_the_store_is_lost() -> None:
    trusted = [*_FRESH.authorities, *_FRESH.authorities, _foreign()]
    holdings = apply_step(
        RenewalStep.ADD_AUTHORITY,
        StoreContents(),
        START,
        names=NAMES,
        trusted=trusted,
        lives=DEFAULT_LIVES,
    )
    assert holdings.authorities[1:] == _FRESH.authorities


def _foreign() -> x509.Certificate:
    """A certificate that is no CA of ours."""
    assert _FRESH.serving is not None
    return _FRESH.serving.leaf


def test_old_ca_is_dropped_once_its_last_certificate_has_expired() -> None:
    late = _take(_ROTATED, _at(334), RenewalStep.DROP_AUTHORITIES)
    assert late.authorities == _ROTATED.authorities[:1]
    assert _take(_ROTATED, _at(333), RenewalStep.DROP_AUTHORITIES) == _ROTATED


@pytest.mark.parametrize("make", [lambda: _FRESH, lambda: _ROTATING, lambda: _ROTATED])
def test_certificates_survive_encoding_and_decoding(make: Callable[[], StoreContents]) -> None:
    held = decode(encode(make()))
    assert (held.authorities, held.serving, held.flaws) == (
        make().authorities,
        make().serving,
        (),
    )
    assert held.signer is not None


@pytest.mark.parametrize("content", [b"x", b"-----BEGIN", b"\xff\x00"])
@pytest.mark.parametrize("name", ["ca.crt", "ca.key", "tls.crt", "tls.key"])
def test_broken_file_is_reported_by_name(name: str, content: bytes) -> None:
    held = _without(_FRESH, name, content)
    assert any(flaw.startswith(name) for flaw in held.flaws)


@pytest.mark.parametrize("name", ["fd00::1", "FD00::1", "fd00:0:0:0::01", "fe80::1%eth0"])
def test_any_spelling_of_an_ip_address_is_issued_once(name):
    assert (
        decide(_FRESH, START, names=[name], agreed_for=_LONG, lives=DEFAULT_LIVES).step
        is RenewalStep.ISSUE_LEAF
    )
    issued = apply_step(RenewalStep.ISSUE_LEAF, _FRESH, START, names=[name], lives=DEFAULT_LIVES)
    assert decide(issued, START, names=[name], agreed_for=_LONG, lives=DEFAULT_LIVES).is_up_to_date
