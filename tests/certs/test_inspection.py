"""Which contents of a store ``usher certs inspect`` reports as a problem."""

from datetime import datetime, timedelta
from typing import Final

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, rsa

from certs.contents import CA_CERTIFICATES, CERTIFICATE, KEY, StoreContents, decode, encode_bundle
from certs.inspection import InspectionReport
from certs.issue import AUTHORITY_SUBJECT, Authority, issue_authority, issue_serving
from tests.fakes.certificate_cluster import NAMES, START

DAY: Final = timedelta(days=1)
CURRENT: Final = issue_authority(START)


def stored(signer: Authority, *authorities: x509.Certificate) -> StoreContents:
    pair = issue_serving(signer, NAMES, START)
    bundle = encode_bundle(authorities)
    return decode({CA_CERTIFICATES: bundle, CERTIFICATE: pair.certificate, KEY: pair.key})


def problems(contents: StoreContents, now: datetime = START) -> list[str]:
    report = InspectionReport(now)
    report.add_store(contents, NAMES)
    return report.problems


def foreign_ca(subject: x509.Name, key) -> x509.Certificate:
    builder = x509.CertificateBuilder(subject, subject, key.public_key(), 1, START, START + 9 * DAY)
    return builder.sign(key, hashes.SHA256())


@pytest.mark.parametrize(
    ("age", "problem"),
    [
        (300, "CA: is about to expire: less than a quarter of its lifetime left"),
        (400, "CA: has expired"),
    ],
)
def test_ageing_ca_is_a_problem_only_while_it_is_the_newest(age, problem):
    ageing = issue_authority(START - age * DAY).certificate
    assert problems(stored(CURRENT, CURRENT.certificate, ageing)) == []
    assert problems(stored(CURRENT, ageing, CURRENT.certificate)) == [problem]


@pytest.mark.parametrize(
    ("subject", "generate_key"),
    [
        (x509.Name.from_rfc4514_string("CN=acme"), lambda: ec.generate_private_key(ec.SECP256R1())),
        (AUTHORITY_SUBJECT, lambda: ec.generate_private_key(ec.SECP256R1())),
        (AUTHORITY_SUBJECT, lambda: rsa.generate_private_key(65537, 2048)),
    ],
    ids=["another subject", "another key", "another type of key"],
)
def test_foreign_ca_is_skipped_in_the_search_for_the_issuer(subject, generate_key):
    foreign = foreign_ca(subject, generate_key())
    assert stored(CURRENT, foreign, CURRENT.certificate).issuer == CURRENT.certificate
    assert problems(stored(CURRENT, foreign)) == [
        "the serving certificate is signed by none of the CAs"
    ]
