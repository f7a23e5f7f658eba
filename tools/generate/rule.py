"""``make rule NAME=my-rule``: the files of a new rule, ready to be filled in."""

import re
import sys
from pathlib import Path

ROOT = Path(__file__).parents[2]

_MODULE = '''"""TODO: what must hold, as one sentence.

Why: TODO
Source: TODO (file and function upstream, or "Usher's own guard")
Admitted: TODO
Refused: TODO
"""

from collections.abc import Iterator

from rules.field import FieldError, invalid
from rules.model.api import Eviction
from rules.rule import Context, Rule


def _check(new: Eviction, *, old: Eviction, context: Context) -> Iterator[FieldError]:
    for report in context.changeable_reports:
        if report.new.message == "TODO" and report.new.message != report.stored.message:
            yield invalid(report.path.child("message"), report.new.message, "TODO: must …")


RULE: Rule[Eviction] = Rule(
    name="{name}",
    doc=__doc__,
    reads=("status.responders", "status.targetResponders"),
    judges=("status.responders",),
    update_status=_check,
)
'''

_CASES = """- name: TODO what is admitted
  base: eviction-active
  wanted: []
- name: TODO what is refused
  base: eviction-active
  set: {"status.responders[0].message": TODO}
  wanted: [{type: Invalid, field: "status.responders[0].message"}]
"""


def _with_rule(catalog: str, module: str) -> str:
    """Import ``module`` in the text of rules/catalog.py, and list its rule for Evictions."""
    before, opening, rest = catalog.partition("from rules.eviction import (\n")
    imports, closing, after = rest.partition(")")
    lines = sorted([*imports.splitlines(keepends=True), f"    {module},\n"])
    first_guard = "    first_sync.RULE,\n"
    after = after.replace(first_guard, f"    {module}.RULE,\n{first_guard}")
    return before + opening + "".join(lines) + closing + after


def main(arguments: list[str]) -> None:
    """Write the module and the cases of the rule that ``arguments`` name, and list it."""
    if len(arguments) != 1 or not re.fullmatch("[a-z]+(-[a-z]+)+", arguments[0]):
        sys.exit("usage: make rule NAME=my-rule (lower-case words that name what is allowed)")
    (name,) = arguments
    module = ROOT / "rules" / "eviction" / f"{name.replace('-', '_')}.py"
    cases = ROOT / "tests" / "cases" / f"{name}.yaml"
    catalog = ROOT / "rules" / "catalog.py"
    for path in (module, cases):
        if path.exists():
            sys.exit(f"{path.relative_to(ROOT)} exists already")
    contents = {
        module: _MODULE.replace("{name}", name),
        cases: _CASES,
        catalog: _with_rule(catalog.read_text(encoding="utf-8"), module.stem),
    }
    for path, content in contents.items():
        path.write_text(content, encoding="utf-8")
        print(f"wrote {path.relative_to(ROOT)}")
    print("next: fill in the module and its cases, then run make docs check")


if __name__ == "__main__":
    main(sys.argv[1:])
