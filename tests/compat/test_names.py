"""Released Python names still resolve and still accept their arguments.

If this fails after a move or a rename, add an alias to the package's `_compat.py`.
"""

from dataclasses import make_dataclass

import pytest

from cli._forecast.preflight import check
from tests.compat import RELEASED, RELEASES
from tests.compat.indirect import unrecorded_words
from tests.compat.names import problems


def broken(release):
    files = (RELEASED / release / name for name in ("names.txt", "indirect.txt"))
    lines = [line for file in files for line in file.read_text().splitlines()]
    return {name: problem for line in lines for name, problem in problems(line)}


@pytest.mark.parametrize("release", RELEASES[1:])
def test_every_released_name_works(release):
    found = broken(release)
    assert not found, "\n".join(f"{name} {problem}" for name, problem in found.items())


def test_every_name_of_364830d_works_or_is_a_listed_exception():
    lines = (RELEASED / "364830d" / "exceptions.txt").read_text().splitlines()
    assert set(broken("364830d")) == {line for line in lines if line and line[0] != "#"}


def test_changed_class_is_noticed_if_a_release_had_it_only_as_an_alias(monkeypatch):
    monkeypatch.setattr(check, "PreflightCheck", make_dataclass("Changed", ["name", "doc"]))
    name = "cli.preflight.check:PreflightCheck"
    assert broken("9c0103e5").keys() >= {name, f"{name}.find", f"{name}.is_abridged"}


def test_inherited_members_are_recorded_once():
    words = unrecorded_words("Alias", check.SummarizedFinding, recorded=set())
    assert ".remedy" in words
    assert unrecorded_words("Alias", check.SummarizedFinding, recorded=set(words)) == []


def test_preflight_check_has_the_defaults_of_9c0103e5():
    plain = check.PreflightCheck("name", "text")
    assert (plain.effects, plain.is_abridged) == ((), False)
    assert (plain.look(None, None), plain.find(None)) == (None, ())
