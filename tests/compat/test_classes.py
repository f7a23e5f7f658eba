"""Released tuples still unpack, and users' replacements for released classes can still be called.

If this fails, put the new data in a new private type, or the new argument in a new private method.
The record starts at 05c503a4: tuples and signatures grew between the earlier releases.
"""

import pickle
from pkgutil import resolve_name
from typing import NamedTuple

import pytest

from certs import injection, store
from tests.compat import RELEASED, RELEASES, every_release
from tests.compat.classes import problems
from tests.compat.recorder import policy_pickle

LINES = {
    line
    for release in RELEASES[3:]
    for line in (RELEASED / release / "classes.txt").read_text().splitlines()
}


def broken():
    return [problem for line in sorted(LINES) for problem in problems(line)]


def test_released_tuples_and_overridable_classes_stay_compatible():
    assert broken() == []


@every_release
def test_pickles_of_released_classes_find_the_same_class(release):
    """If this fails, add an alias for the pickled name to ``_compat.py``."""
    for line in (RELEASED / release / "pickles.txt").read_text().splitlines():
        name, pickled = line.split()
        reference = pickle.GLOBAL + pickled.replace(":", "\n").encode() + b"\n" + pickle.STOP
        assert pickle.loads(reference) is resolve_name(name), line


@every_release
def test_policy_that_a_release_pickled_keeps_its_values_and_gets_defaults_for_new_fields(release):
    pickled = (RELEASED / release / "policy.pickle").read_bytes()
    assert pickle.loads(pickled) == policy_pickle.policy()


def test_a_new_tuple_field_is_noticed(monkeypatch):
    class Grown(NamedTuple):
        resource: object
        name: str
        namespace: str = ""

    monkeypatch.setattr(injection, "ConfigurationRef", Grown)
    assert any(each.startswith("certs.injection:ConfigurationRef unpacked") for each in broken())


@pytest.mark.parametrize(
    ("method", "words"), [("write", "write takes ['force']"), ("delete", "delete is new")]
)
def test_a_new_argument_or_protocol_method_is_noticed(monkeypatch, method, words):
    def grown(self, read, files, *, force=False): ...

    monkeypatch.setattr(store.CertificateStore, method, grown, raising=False)
    assert any(f"CertificateStore.{words}" in each for each in broken())


def test_pickle_of_a_released_pod_finds_the_class_of_its_containers():
    reference = pickle.GLOBAL + b"cli.preflight.pods\n_Container\n" + pickle.STOP
    assert pickle.loads(reference) is resolve_name("cli._forecast.objects.pods:Container")
