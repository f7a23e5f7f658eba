"""Plans the next renewal step from the store's contents and the time, without I/O.

A CA rotation has five steps, each at most one write:

1. Add a new CA to the store, beside the old ones.
2. Write all CAs to every caBundle (:mod:`certs.injection`), and read them back.
3. Wait for the API servers to see the change (:attr:`Lifetimes.wait`). The agent skips this if
   the store has no serving certificate and no pod serves (:mod:`certs.serving_pods`).
4. Replace the serving certificate with one signed by the new CA.
5. Drop the old CA once every certificate that it could have signed has expired.

The store is the only state, so any replica can resume a rotation after a crash.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from enum import Enum, auto
from fractions import Fraction
from itertools import pairwise
from typing import Final

from cryptography import x509

from certs.contents import ServingKeyPair, StoreContents, is_issuer_of, is_valid, issued_at
from certs.issue import (
    AUTHORITY_LIFETIME,
    LEAF_LIFETIME,
    canonical_name,
    issue_authority,
    issue_serving,
)
from certs.restored_store import is_usher_ca

RENEW_AT: Final = Fraction(2, 3)
"""The fraction of a lifetime after which to renew. The rest leaves time to fix failures."""
WAIT: Final = timedelta(minutes=2)
"""Delay between a CA reaching every caBundle and its first use. API servers normally see the change
within seconds, and a stalled watch reconnects within this time."""


@dataclass(frozen=True, slots=True)
class Lifetimes:
    """Certificate lifetimes, and the propagation delay for a new CA."""

    authority: timedelta = AUTHORITY_LIFETIME
    leaf: timedelta = LEAF_LIFETIME
    wait: timedelta = WAIT


DEFAULT_LIVES: Final = Lifetimes()


class RenewalStep(Enum):
    """One step of a certificate renewal: a single write to the caBundles or to the store."""

    NONE = auto()
    WRITE_BUNDLES = auto()
    ADD_AUTHORITY = auto()
    ISSUE_LEAF = auto()
    DROP_AUTHORITIES = auto()


@dataclass(frozen=True, slots=True)
class RenewalDecision:
    """The next renewal step and its reason, or the reason for waiting."""

    step: RenewalStep
    reason: str = ""

    @property
    def is_up_to_date(self) -> bool:
        """Whether the certificates and caBundles are up to date, with no renewal step pending."""
        return self.step is RenewalStep.NONE and not self.reason


def decide(
    holdings: StoreContents,
    now: datetime,
    *,
    names: Sequence[str],
    agreed_for: timedelta | None,
    lives: Lifetimes,
) -> RenewalDecision:
    """Choose the next renewal step.

    ``now`` is wall-clock time. ``agreed_for`` is the monotonic time for which every caBundle has
    matched the store with its current newest CA, or None if one does not match.
    """
    if holdings.authorities and agreed_for is None:
        return RenewalDecision(
            RenewalStep.WRITE_BUNDLES, "a caBundle does not match the stored CAs"
        )
    if reason := _ca_renewal_reason(holdings, now):
        return RenewalDecision(RenewalStep.ADD_AUTHORITY, reason)
    if reason := _leaf_renewal_reason(holdings, now, names):
        if _should_wait_for_ca(holdings, now) and (agreed_for or timedelta()) < lives.wait:
            return RenewalDecision(
                RenewalStep.NONE, f"{reason}; waiting for API servers to trust the newest CA"
            )
        return RenewalDecision(RenewalStep.ISSUE_LEAF, reason)
    if any(_retired_cas(holdings, now, lives)):
        return RenewalDecision(
            RenewalStep.DROP_AUTHORITIES, "the last certificate of an older CA has expired"
        )
    return RenewalDecision(RenewalStep.NONE)


def apply_step(
    step: RenewalStep,
    holdings: StoreContents,
    now: datetime,
    *,
    names: Sequence[str],
    lives: Lifetimes,
    trusted: Iterable[x509.Certificate] = (),
) -> StoreContents:
    """Return the store's contents after ``step``, generating keys as needed.

    ``trusted`` holds the CAs found in caBundles. If the store has lost its CAs, these stay trusted,
    because servers may still present certificates that they signed.
    """
    if step is RenewalStep.ADD_AUTHORITY:
        new = issue_authority(now, lives.authority)
        old = dict.fromkeys(holdings.authorities or filter(is_usher_ca, trusted))
        kept = (ca for ca in old if now < ca.not_valid_after_utc)
        return replace(holdings, authorities=(new.certificate, *kept), key=new.key)
    if step is RenewalStep.ISSUE_LEAF and (signer := holdings.signer) is not None:
        pair = issue_serving(signer, names, now, lives.leaf)
        leaf = x509.load_pem_x509_certificate(pair.certificate)
        return replace(holdings, serving=ServingKeyPair(pair, leaf))
    if step is RenewalStep.DROP_AUTHORITIES:
        retired = set(_retired_cas(holdings, now, lives))
        kept = (ca for ca in holdings.authorities if ca not in retired)
        return replace(holdings, authorities=tuple(kept))
    return holdings


def renewal_time(certificate: x509.Certificate) -> datetime:
    issued = issued_at(certificate)
    return issued + (certificate.not_valid_after_utc - issued) * float(RENEW_AT)


def _ca_renewal_reason(contents: StoreContents, now: datetime) -> str:
    """Return why a new CA is needed, or an empty string."""
    newest = contents.newest_ca
    if newest is None:
        return "there is no CA"
    if contents.key is None:
        return "the CA has no usable key"
    if now >= newest.not_valid_after_utc:
        return "the CA has expired"
    if now < newest.not_valid_before_utc:
        return "the CA is not valid yet: it was issued by a clock that is ahead"
    if now >= renewal_time(newest):
        return "two thirds of the CA's lifetime have passed"
    return ""


def _leaf_renewal_reason(contents: StoreContents, now: datetime, names: Sequence[str]) -> str:
    """Return why a new serving certificate is needed, or an empty string."""
    serving, newest = contents.serving, contents.newest_ca
    if serving is None:
        return "there is no usable serving certificate"
    if not is_valid(serving.leaf, now):
        return "the serving certificate has expired, or was issued by a clock that is ahead"
    if newest is None or not is_issuer_of(newest, serving.leaf):
        return "the serving certificate is not signed by the newest CA"
    if missing := sorted(set(map(canonical_name, names)) - set(serving.names)):
        return f"the serving certificate lacks the names {', '.join(missing)}"
    if now >= renewal_time(serving.leaf):
        return "two thirds of the serving certificate's lifetime have passed"
    return ""


def _should_wait_for_ca(contents: StoreContents, now: datetime) -> bool:
    """Return whether a new serving certificate should wait for its CA to propagate.

    Servers may still present a good certificate even if the stored one is broken. Waiting is
    pointless if there is only one CA, or if the certificate is outside its validity period.
    """
    serving = contents.serving
    is_invalid = serving is not None and not is_valid(serving.leaf, now)
    return len(contents.authorities) > 1 and not is_invalid


def _retired_cas(
    contents: StoreContents, now: datetime, lifetimes: Lifetimes
) -> Iterator[x509.Certificate]:
    """Yield old CAs whose certificates have all expired. A CA stops signing once replaced."""
    for newer, older in pairwise(contents.authorities):
        if older == contents.issuer and now < older.not_valid_after_utc:
            continue
        if now >= min(issued_at(newer) + lifetimes.leaf, older.not_valid_after_utc):
            yield older
