"""A template is unchecked wherever its syntax stands, and a comment makes no template."""

import json
import re

import pytest

from tests.builders import gitops_objects
from tests.cli.gitops.runs import FLAG, ONLY_ERRORS, POLICY, RESPONDERS, validate, write
from tests.cli.gitops.wrappers import ANNOTATION

COMMENTS = [
    "# the chart uses {{ .Values.wait }}",
    "# {{ .Values.wait }} was here",
    "# {{ if .a }}",
    "## {% if a %}",
    "# ${WAIT} if set",
    '# {"$imagepolicy": "a:b"}',
    "# <your name>",
    "# minAge: {{ .a }}",
    "# minAge: #@ data.values.age",
    "#@ jane: is this enough?",
    "#{see the runbook}",
]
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


@pytest.mark.parametrize("comment", COMMENTS)
def test_comment_leaves_a_valid_file_checked(usher, comment):
    text = POLICY.replace("  wait:", f"{comment}\n  wait:")
    write({"a.yaml": text, "values.yaml": json.dumps({"extraObjects": [text]})})
    assert validate(usher, FLAG, ".")[:2] == (0, [])


@pytest.mark.parametrize("comment", COMMENTS)
def test_comment_excuses_no_error(usher, comment):
    write({"a.yaml": POLICY.replace("atMost: 10m", comment)})
    assert validate(usher, ".")[:2] == (1, ["a.yaml:9 error required-fields"])


@pytest.mark.parametrize(
    "text",
    [
        POLICY.replace("  wait:", "\t\n  wait:"),
        POLICY.replace("  wait:", "  wait:\n\t# {{ .a }}"),
        f"# a placeholder starts with {{{{\n{POLICY}a: b: {{c: {{d: e}}}}\n",
    ],
    ids=["tab", "tab-before-a-comment", "opened-in-a-comment"],
)
def test_syntax_error_without_a_placeholder_is_no_template(usher, text):
    write({"a.yaml": text})
    code, found, _ = validate(usher, ".")
    assert (code, [each.split()[-1] for each in found]) == (2, ["readable-file"])


@pytest.mark.parametrize(
    "text",
    [
        POLICY.replace("10m", "#@ data.values.wait"),
        POLICY.replace("10m", "#{WAIT}#"),
        "#@overlay/match by=overlay.all\n" + POLICY.replace("atMost: 10m", ""),
        POLICY.replace("10m", "!Ref Wait"),
        POLICY.replace("10m", "!Join [a, b]"),
        POLICY.replace("{}", "!include selector.yaml"),
        POLICY.replace("{}", "{matchLabels: {'{{ .key }}': a}}"),
        POLICY.replace("10m", "|-\n      {{ if .a }}\n      1h\n      {{ end }}"),
        json.dumps({"extraObjects": [POLICY.replace("10m", "#@ data.values.wait")]}),
        f"podAnnotations:\n  {ANNOTATION}: !include responders.json",
    ],
)
def test_template_syntax_in_other_places_is_unchecked(usher, text):
    write({"a.yaml": text})
    code, found, report = validate(usher, ".")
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
    run = usher("validate", ONLY_ERRORS, ".")
    assert run.exit_code == 0, "\n".join(
        each for each in run.stdout.splitlines() if "error:" in each
    )


def test_tag_that_is_applied_as_written_fails(usher):
    text = POLICY.replace("10m", "!Ref Wait")
    assert usher("validate", ONLY_ERRORS, "-", stdin=text).exit_code == 1
    write(
        {"app/a.yaml": text, "argo.yaml": json.dumps(gitops_objects.application("db", path="app"))}
    )
    assert validate(usher, ".")[0] == 1
