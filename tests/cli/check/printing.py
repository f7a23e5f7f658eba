"""The report of ``usher check`` as text."""

from io import StringIO

from rich.console import Console

from cli.forecast.report.text import render

UNCERTAIN = "Nothing to fix, but the check cannot rule out a hang."
OUTAGE = "No problem found, but pods go down."
UNCERTAIN_OUTAGE = "No problem found, but pods go down, and the check cannot rule out a hang."


def last_line(report):
    return render(report).plain.splitlines()[-1]


def printed(report, width=80, **options):
    file = StringIO()
    Console(file=file, width=width, soft_wrap=True).print(render(report, width, **options))
    return file.getvalue()
