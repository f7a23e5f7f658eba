"""Released Python names still resolve and still accept their arguments.

If this fails after a move or a rename, add an alias to the package's `_compat.py`.
"""

import pytest

from tests.compat import RELEASED, RELEASES
from tests.compat.names import problems


def broken(release):
    lines = (RELEASED / release / "names.txt").read_text().splitlines()
    return {name: problem for line in lines for name, problem in problems(line)}


@pytest.mark.parametrize("release", RELEASES[1:])
def test_every_released_name_works(release):
    found = broken(release)
    assert not found, "\n".join(f"{name} {problem}" for name, problem in found.items())


def test_every_name_of_364830d_works_or_is_a_listed_exception():
    lines = (RELEASED / "364830d" / "exceptions.txt").read_text().splitlines()
    assert set(broken("364830d")) == {line for line in lines if line and line[0] != "#"}
