"""The Pythons that CI installs follow from the project's files."""

import pytest

from tools.pythons import requirement


@pytest.mark.parametrize(
    ("version", "wanted"),
    [
        ("oldest", "python 3.15.*"),
        ("image", "python 3.15.*"),
        ("newest", "python >=3.15"),
        ("3.16", "python 3.16.*"),
    ],
)
def test_version_becomes_a_requirement_for_conda(version, wanted):
    assert requirement(version) == wanted
