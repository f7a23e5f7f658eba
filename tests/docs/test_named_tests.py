"""The tests that the manual names for Usher's promises exist."""

import ast
import re

from tests.examples.shell import ROOT, page

_NAMED_TEST = re.compile(r"`((?:sdk/)?tests/[\w/]+\.py)::(\w+)`")


def is_defined(path, name):
    if not (ROOT / path).is_file():
        return False
    statements = ast.parse((ROOT / path).read_text(encoding="utf-8")).body
    return name.startswith("test_") and name in {getattr(each, "name", "") for each in statements}


def test_every_promise_names_a_test():
    text = page("promises.md").partition("\n#")[0]
    promises = re.split(r"^\*\*\d+\. ", text, flags=re.MULTILINE)[1:]
    assert promises
    assert [each for each in promises if not _NAMED_TEST.search(each)] == []


def test_named_tests_exist():
    """test_pages.py checks the files and folders that are named without a test."""
    named = _NAMED_TEST.findall(page("promises.md"))
    assert named
    assert [each for each in named if not is_defined(*each)] == []
