"""The generated reference pages match the product."""

import click
import pytest

from cli.command_line.group import usher
from tests.examples.shell import page
from tools.generate.references import alerts, events, labels
from tools.generate.references.__main__ import PAGES
from tools.generate.references.sources import read_descriptions


@pytest.mark.parametrize("name", PAGES)
def test_committed_page_is_up_to_date(name):
    assert page(name) == PAGES[name](), "run 'make docs'"


def test_commands_page_has_every_command():
    names = usher.list_commands(click.Context(usher))
    assert [name for name in names if f"\n## usher {name}\n" not in page("commands.md")] == []


@pytest.mark.parametrize(
    ("module", "file", "key"),
    [
        (alerts, "runbooks.yaml", "runbooks"),
        (events, "events.yaml", "events"),
        (labels, "labels.yaml", "names"),
    ],
)
def test_name_without_a_description_fails_the_generator(monkeypatch, module, file, key):
    sections = read_descriptions(file)
    name, _ = sections[0][key].popitem()
    monkeypatch.setattr(module, "read_descriptions", lambda _: sections)
    with pytest.raises(ValueError, match=f"{file} must describe {name}$"):
        module.page()
