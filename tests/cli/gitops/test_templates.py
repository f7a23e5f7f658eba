"""A template is unchecked wherever its syntax stands, and prose in a comment is no template."""

import json
import re

import pytest

from tests.builders import gitops_objects
from tests.cli.gitops.runs import POLICY, RESPONDERS, validate, with_reserved_priority, write
from tests.cli.gitops.wrappers import ANNOTATION

CONDITIONS = [
    ("# {{ if .a }}", "# {{ else }}", "# {{ end }}"),
    ("#{{- if .a }}", "#{{- else }}", "#{{- end }}"),
    ("    ## {% if a %}", "    ## {% else %}", "    ## {% endif %}"),
    ("# <% if a %>", "# <% else %>", "# <% end %>"),
    ("# %{ if a }", "# %{ else }", "# %{ endif }"),
    ("# [[ if .a ]]", "# [[ else ]]", "# [[ end ]]"),
    ("# in production {{ if .a }}", "# elsewhere {{ else }}", "# done {{ end }}"),
]
LINES = POLICY.splitlines()
WORKLOAD = f"""\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: db
spec:
  template:
    metadata:
      annotations:
        {ANNOTATION}: {RESPONDERS}
    spec:
      evictionResponders:
      - name: acme.io/drain
        priority: 10000
"""


def with_branches(line, condition=CONDITIONS[0]):
    start, otherwise, end = condition
    return POLICY.replace(line, f"{start}\n{line}\n{otherwise}\n{line}\n{end}")


@pytest.mark.parametrize("condition", CONDITIONS, ids=str)
@pytest.mark.parametrize("line", [LINES[7], LINES[10]])
def test_branches_in_comments_are_unchecked(usher, condition, line):
    write({"a.yaml": with_branches(line, condition)})
    assert validate(usher, ".")[:2] == (0, ["a.yaml:1 note checked-mentions"])


@pytest.mark.parametrize(
    "text",
    [
        POLICY.replace("atMost: 10m", "# {{ .limit | nindent 4 }}"),
        POLICY.replace("10m", "# {{ .limit | nindent 6 }}"),
        POLICY.replace("10m", "10m # {{ else }}\n    - a"),
        POLICY.replace("10m", "!Ref Wait"),
        with_branches(LINES[10]).replace("\n", "\r"),
        POLICY.replace("10m", "!Join [a, b]"),
        POLICY.replace("{}", "!include selector.yaml"),
        POLICY.replace("{}", "{matchLabels: {'{{ .key }}': a}}"),
        POLICY.replace("10m", "|-\n      {{ if .a }}\n      1h\n      {{ end }}"),
        json.dumps({"extraObjects": [with_branches(LINES[7])]}),
        f"podAnnotations:\n  {ANNOTATION}: !include responders.json",
    ],
)
def test_template_syntax_in_other_places_is_unchecked(usher, text):
    write({"a.yaml": text})
    code, found, report = validate(usher, "--strict", ".")
    assert (code, report["summary"]["unchecked"] > 0) == (0, True), found


@pytest.mark.parametrize(
    "placeholder", ["{{ .a }}", "'{{ .a }}'", "${A}", "<%= a %>", "__A__", "[[ .a ]]"]
)
@pytest.mark.parametrize("text", [POLICY, WORKLOAD], ids=["policy", "workload"])
def test_placeholder_for_any_key_value_or_line_is_no_error(usher, text, placeholder):
    places = [r"[\w./-]+(?=:)", r"(?<=\w: )[\w./]+", r"(?<=: )['{].*"]
    if not placeholder.startswith("'"):
        places.append(r"(?m)(?<!\S)[\w./-]+: [^{}\n]+$")
    found = (each for place in places for each in re.finditer(place, text))
    for number, each in enumerate(found):
        write({f"{number}.yaml": text[: each.start()] + placeholder + text[each.end() :]})
    run = usher("validate", "--strict", ".")
    assert run.exit_code == 0, "\n".join(
        each for each in run.stdout.splitlines() if "error:" in each
    )


@pytest.mark.parametrize(
    "comment",
    [
        "# the chart uses {{ .Values.wait }}",
        "# ${WAIT} if set",
        '# {"$imagepolicy": "a:b"}',
        "# <your name>",
        "# minAge: {{ .a }}",
    ],
)
def test_prose_in_a_comment_excuses_no_error(usher, comment):
    write({"a.yaml": POLICY.replace("atMost: 10m", comment)})
    assert validate(usher, ".")[:2] == (1, ["a.yaml:9 error required-fields"])


def test_values_of_a_commented_template_and_other_documents_are_still_judged(usher):
    template = with_reserved_priority(with_branches(LINES[7]))
    write({"a.yaml": f"{template}---\n{POLICY.replace(LINES[10], '')}"})
    errors = {each.split()[-1] for each in validate(usher, ".")[1] if " error " in each}
    assert errors == {"unreserved-priorities", "required-fields"}


@pytest.mark.parametrize(
    ("text", "code"), [(with_branches(LINES[10]), 2), (POLICY.replace("10m", "!Ref Wait"), 1)]
)
def test_template_that_is_applied_as_written_fails(usher, text, code):
    assert usher("validate", "-", stdin=text).exit_code == code
    write(
        {"app/a.yaml": text, "argo.yaml": json.dumps(gitops_objects.application("db", path="app"))}
    )
    assert validate(usher, ".")[0] == code
