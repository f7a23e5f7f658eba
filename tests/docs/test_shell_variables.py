"""A page sets each shell variable before it uses it.

The shell expands an unset variable to nothing, so `-n "$namespace"` would mean `default`. For a
value that only the reader knows, a page has a word in capitals, such as NAMESPACE.
"""

import re

import pytest

from tests.examples.shell import ROOT

_PAGES = sorted(
    [
        *ROOT.glob("*.md"),
        *(
            path
            for name in ("docs", "sdk", "examples", "charts")
            for path in ROOT.glob(f"{name}/**/*.md")
        ),
    ]
)
_FILES_WITH_COMMANDS = sorted(
    [
        ROOT / "charts/usher/templates/NOTES.txt",
        ROOT / "charts/usher/values.yaml",
        *ROOT.glob("charts/kustomize/**/*.yaml"),
        *ROOT.glob("examples/**/*.yaml"),
        *ROOT.glob("examples/**/*.py"),
    ]
)
_ALWAYS_SET = {"HOME", "PATH", "PWD"}
_COMMAND = r"(?:kubectl|usher|helm|flux|docker|make|curl|jq) "
_CODE = re.compile(
    r"^ *```(?P<language>\w*)\n(?P<block>.*?)^ *```$|`(?P<span>[^`]+)`", re.DOTALL | re.MULTILINE
)
_PROMPT = re.compile(r"^ *\$ ((?:.*[\\|]\n)*.*)", re.MULTILINE)
_NOT_EXPANDED = re.compile(r"""("(?:\\.|[^"\\])*")|'[^']*'|\\.|(?<!\S)#[^\n]*""", re.DOTALL)
_VARIABLE = re.compile(
    r"\$\{?(?P<used>[A-Za-z_]\w*)"
    r"|(?:^|[;&] |export ) *(?P<assigned>(?:\w+=\S* )*\w+=)"
    r"|\bfor (?P<loop>\w+) in\b",
    re.MULTILINE,
)


def _scripts(markdown):
    """Yield the shell code of a page, without the output that it shows."""
    for code in _CODE.finditer(markdown):
        if code["language"] in ("sh", "bash", "shell"):
            yield code["block"]
        elif code["language"] == "console":
            yield from _PROMPT.findall(code["block"])
        elif code["span"] and re.match(_COMMAND, code["span"]):
            yield code["span"]


def _unset_variables(scripts):
    known, unset = set(_ALWAYS_SET), []
    for script in scripts:
        for match in _VARIABLE.finditer(_NOT_EXPANDED.sub(r"\1", script)):
            if match["assigned"]:
                known.update(re.findall(r"(\w+)=", match["assigned"]))
                unset += [n for n in re.findall(r"\$\{?(\w+)", match[0]) if n not in known]
            elif match["loop"]:
                known.add(match["loop"])
            elif match["used"] not in known:
                unset.append(match["used"])
    return unset


def _name(path):
    return str(path.relative_to(ROOT))


@pytest.mark.parametrize("path", _PAGES, ids=_name)
def test_page_sets_each_shell_variable_before_it_uses_it(path):
    assert _unset_variables(_scripts(path.read_text(encoding="utf-8"))) == []


def test_commands_in_examples_and_charts_use_no_unset_variable():
    unset = {}
    for path in _FILES_WITH_COMMANDS:
        text = re.sub(r"\{\{.*?\}\}", "", path.read_text(encoding="utf-8"), flags=re.DOTALL)
        unset[_name(path)] = _unset_variables(re.findall(rf"\b{_COMMAND}.*", text))
    assert {name: found for name, found in unset.items() if found} == {}


@pytest.mark.parametrize(
    ("markdown", "unset"),
    [
        ('```sh\nkubectl get pods -n "$namespace"\n```', ["namespace"]),
        ("1. Run:\n\n   ```sh\n   usher status ${node}\n   ```", ["node"]),
        ("```console\n$ usher status \\\n  $node\n$output\n```", ["node"]),
        ("Run `usher status $node`, and see `$KUBECONFIG`.", ["node"]),
        ("```sh\nusher status $node\nnode=a\n```", ["node"]),
        ("```sh\nkubectl get pods -l node=a\nusher status $node\n```", ["node"]),
        ("```sh\n# it's a comment\necho \"it's $node\"\n```", ["node"]),
        ("```sh\nnode=a pod=b\n```\n\n```sh\nusher status $node $pod\n```", []),
        ("```sh\njq '.user as $user\n| $user'\n```", []),
    ],
)
def test_unset_variables_are_found(markdown, unset):
    assert _unset_variables(_scripts(markdown)) == unset
