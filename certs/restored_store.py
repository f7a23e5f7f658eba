"""Recognizes a store that was restored from before a CA rotation, without I/O.

Such a store lacks a CA that servers still depend on. Writing its CAs to the caBundles would fail
every call to those servers. The agent instead keeps that CA and starts a rotation, as it does for a
deleted store. A CA that was dropped or distrusted is older than the store's CAs, and is not kept.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Final

from cryptography import x509

from certs.contents import StoreContents, issued_at
from certs.issue import AUTHORITY_SUBJECT

type Bundle = Sequence[x509.Certificate]
"""The CAs of one caBundle. Agents write the newest first."""

_MAX_AUTHORITIES: Final = 20
"""Agents that share a caBundle but not a store would otherwise outbid each other's CAs forever."""


def with_newer_cas(
    contents: StoreContents, bundles: Sequence[Bundle], now: datetime
) -> StoreContents:
    """Return ``contents`` with the CAs of each bundle that has a newer CA, or else unchanged.

    The result has no CA key, so it needs a new CA. It keeps the serving certificate only if servers
    can switch to it at once.
    """
    newer_bundles = [
        bundle
        for bundle in bundles
        if any(_is_usable(ca, now) for ca in _newer_cas(bundle, contents.authorities))
    ]
    trusted = (ca for bundle in newer_bundles for ca in bundle if _is_usable(ca, now))
    # Newest first, because a CA's retirement counts from the issue of the one before it.
    distinct = dict.fromkeys((*trusted, *contents.authorities))
    authorities = tuple(sorted(distinct, key=issued_at, reverse=True))
    if not newer_bundles or len(authorities) >= _MAX_AUTHORITIES:
        return contents
    is_trusted = all(contents.issuer in bundle for bundle in bundles if bundle)
    serving = contents.serving if is_trusted and contents.has_valid_certificate(now) else None
    return replace(contents, authorities=authorities, key=None, serving=serving)


def is_usher_ca(authority: x509.Certificate) -> bool:
    return authority.subject == authority.issuer == AUTHORITY_SUBJECT


def _is_usable(authority: x509.Certificate, now: datetime) -> bool:
    return is_usher_ca(authority) and now < authority.not_valid_after_utc


def _newer_cas(bundle: Bundle, stored: Sequence[x509.Certificate]) -> Iterable[x509.Certificate]:
    """Return the CAs of ``bundle`` that came after all of the ``stored`` ones.

    The bundle's order decides if it can, because a CA may have been issued by a wrong clock.
    """
    if not stored:
        return ()  # certs.renewal recovers a store that has no CA
    for position, authority in enumerate(bundle):
        if authority in stored:
            return bundle[:position]
    return [ca for ca in bundle if issued_at(ca) > issued_at(stored[0])]
