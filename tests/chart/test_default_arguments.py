"""The check of the chart's arguments in ``make test``. test_render.py covers other values."""

from tests.chart.parameters import parsed
from tools.generate.rendering import containers, render


def test_cli_accepts_the_arguments_of_the_default_chart() -> None:
    commands = set()
    for container in containers(render({}).objects):
        command, _ = parsed([str(argument) for argument in container["args"]])
        commands.add(command.name)
    assert commands >= {"serve", "controller", "agent"}
