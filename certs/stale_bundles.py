"""Plans renewals while a caBundle cannot be repaired, without I/O.

All webhooks share one certificate, so one configuration must not make it expire. A certificate from
the same CA needs no new caBundle. One from a new CA waits for a caBundle that only has older CAs,
until the certificate in use is about to expire and that caBundle would stop working anyway.
"""

from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Final

from cryptography import x509

from certs.contents import StoreContents, is_issuer_of, issued_at
from certs.renewal import Lifetimes, RenewalDecision, RenewalStep, decide
from certs.restored_store import Bundle

_LAST_MOMENT: Final = timedelta(hours=1)
"""Enough time before expiry for the agents' backoff, and for the kubelet to update a volume."""
_LAST_SHARE: Final = 0.1
"""The share of its lifetime that replaces ``_LAST_MOMENT`` for a short-lived certificate."""


def decide_despite_stale_bundles(
    contents: StoreContents,
    now: datetime,
    *,
    bundles: Sequence[Bundle],
    in_use: x509.Certificate,
    trusted_for: timedelta | None,
    names: Sequence[str],
    lives: Lifetimes,
) -> RenewalDecision:
    """Choose the next write to the store.

    ``in_use`` is the latest known serving certificate. ``trusted_for`` is how long the caBundles
    that have the newest CA have had it, or None if none has it.
    """
    decision = decide(contents, now, names=names, agreed_for=lives.wait, lives=lives)
    newest = contents.newest_ca
    if decision.step is not RenewalStep.ISSUE_LEAF or newest is None:
        return decision
    if is_issuer_of(newest, in_use):
        return decision
    waiting = RenewalDecision(
        RenewalStep.NONE, f"{decision.reason}; waiting for every caBundle to have the newest CA"
    )
    if trusted_for is None:
        return waiting
    if contents.serving is not None and now >= contents.serving.leaf.not_valid_after_utc:
        return decision  # every call fails already
    if trusted_for < lives.wait:
        return waiting
    would_lose_trust = any(_has_only_older_cas(bundle, contents) for bundle in bundles)
    return waiting if would_lose_trust and not _is_about_to_expire(in_use, now) else decision


def _has_only_older_cas(bundle: Bundle, contents: StoreContents) -> bool:
    return contents.newest_ca not in bundle and any(ca in bundle for ca in contents.authorities)


def _is_about_to_expire(certificate: x509.Certificate, now: datetime) -> bool:
    expiry = certificate.not_valid_after_utc
    lifetime = expiry - issued_at(certificate)
    return expiry - now <= min(_LAST_MOMENT, lifetime * _LAST_SHARE)
