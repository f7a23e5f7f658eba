"""Builds the report of ``usher certs inspect``, without I/O."""

from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime
from fractions import Fraction
from typing import Any, Final

from cryptography import x509
from cryptography.hazmat.primitives import hashes

from certs.contents import StoreContents, subject_alt_names
from certs.handshake import PresentedCertificate
from certs.injection import ConfigurationRef, WebhookConfiguration
from certs.issue import canonical_name
from rules.text.texts import pluralize
from rules.text.times import format_time

ALARM: Final = Fraction(1, 4)
"""Less remaining lifetime than this means that renewal, due at one third, is failing. The chart's
alerts use the same threshold."""

_OLDER_CA: Final = "older CA"
"""The role of a CA that is trusted but no longer signs."""


class InspectionReport:
    """The output of ``usher certs inspect``: certificates, caBundles and their problems."""

    def __init__(self, now: datetime) -> None:
        self._now = now
        self._certificates: list[dict[str, Any]] = []
        self._bundles: list[dict[str, Any]] = []
        self.problems: list[str] = []

    def add_store(self, holdings: StoreContents, names: Sequence[str]) -> None:
        """Report a store's certificates. The serving certificate must cover ``names``."""
        self.problems += holdings.flaws
        self.problems += _chain_problems(holdings)
        for position, authority in enumerate(holdings.authorities):
            # Older CAs are not renewed.
            self._add_certificate(
                authority, "CA" if position == 0 else _OLDER_CA, may_expire=position > 0
            )
        if holdings.serving is not None:
            self._add_certificate(holdings.serving.leaf, "serving certificate")
            self._check_alt_names(holdings.serving.leaf, names)

    def add_served_certificate(self, shown: PresentedCertificate, names: Sequence[str]) -> None:
        self._add_certificate(shown.leaf, "served certificate")
        self._check_alt_names(shown.leaf, names)
        if shown.problem:
            self.problems.append(f"served certificate: is not accepted: {shown.problem}")

    def check_served_certificate(
        self, holdings: StoreContents, shown: PresentedCertificate
    ) -> None:
        """Check that the server presents the stored certificate."""
        if holdings.serving is not None and holdings.serving.leaf != shown.leaf:
            self.problems.append("served certificate: differs from the stored certificate")

    def add_bundles(
        self, injected: Iterable[WebhookConfiguration], holdings: StoreContents | None
    ) -> None:
        """Report each caBundle, and whether it matches the stored CAs if those are given."""
        for each in injected:
            for webhook, authorities in each.bundles.items():
                agrees = holdings is None or set(authorities) == set(holdings.authorities)
                label = f"{each.target}, webhook {webhook}"
                if not authorities:
                    self.problems.append(f"{label}: caBundle is empty or unreadable")
                elif not agrees:
                    self.problems.append(f"{label}: caBundle does not match the stored CAs")
                self._bundles.append(
                    {
                        "configuration": str(each.target),
                        "webhook": webhook,
                        "fingerprints": list(map(fingerprint, authorities)),
                        "agrees": agrees and bool(authorities),
                    }
                )

    def add_missing_configurations(
        self, targets: Iterable[ConfigurationRef], injected: Iterable[WebhookConfiguration]
    ) -> None:
        """Report each webhook configuration in ``targets`` that does not exist."""
        found = {each.target for each in injected}
        self.problems += [f"{target}: does not exist" for target in targets if target not in found]

    def json(self) -> dict[str, Any]:
        return {
            "now": format_time(self._now),
            "certificates": self._certificates,
            "caBundles": self._bundles,
            "problems": self.problems,
        }

    def lines(self) -> Iterator[str]:
        for each in self._certificates:
            left = f"{each['daysLeft']:.1f} days ({each['lifeLeft']:.0%}) left"
            yield f"{each['role']}: valid until {each['notAfter']}, {left}"
            if each["names"]:
                yield f"  names: {', '.join(each['names'])}"
            yield f"  sha256: {each['fingerprint']}"
        for each in self._bundles:
            verdict = "in sync" if each["agrees"] else "out of sync"
            count = len(each["fingerprints"])
            yield f"caBundle of {each['configuration']}, webhook {each['webhook']}: {verdict}"
            yield f"  {pluralize(count, 'CA')}"
        if older := sum(each["role"] == _OLDER_CA for each in self._certificates):
            yield (
                f"{pluralize(older, 'older CA')} still trusted: anyone with its key, "
                "or the key of a certificate it signed, can impersonate the webhook. "
                "After a leak: 'usher certs rotate --distrust-old'"
            )
        for problem in self.problems:
            yield f"problem: {problem}"
        if not self.problems:
            yield "all checks passed"

    def _add_certificate(
        self, certificate: x509.Certificate, role: str, *, may_expire: bool = False
    ) -> None:
        begin, end = certificate.not_valid_before_utc, certificate.not_valid_after_utc
        left = max((end - self._now) / (end - begin), 0.0)
        self._certificates.append(
            {
                "role": role,
                "names": list(subject_alt_names(certificate)),
                "notBefore": format_time(begin),
                "notAfter": format_time(end),
                "daysLeft": round((end - self._now).total_seconds() / 86400, 2),
                "lifeLeft": round(left, 3),
                "fingerprint": fingerprint(certificate),
            }
        )
        if may_expire:
            return
        if self._now >= end:
            self.problems.append(f"{role}: has expired")
        elif self._now < begin:
            self.problems.append(f"{role}: is not valid yet")
        elif left < ALARM:
            self.problems.append(
                f"{role}: is about to expire: less than a quarter of its lifetime left"
            )

    def _check_alt_names(self, leaf: x509.Certificate, names: Sequence[str]) -> None:
        for name in sorted(set(map(canonical_name, names)) - set(subject_alt_names(leaf))):
            self.problems.append(f"the certificate lacks the name {name}")


def fingerprint(certificate: x509.Certificate) -> str:
    """Return the SHA-256 fingerprint in hexadecimal, without colons."""
    return certificate.fingerprint(hashes.SHA256()).hex()


def _chain_problems(contents: StoreContents) -> Iterator[str]:
    if contents.newest_ca is None:
        yield "there is no CA"
    if contents.serving is None:
        yield "there is no usable serving certificate"
    elif contents.issuer is None and contents.authorities:
        yield "the serving certificate is signed by none of the CAs"
