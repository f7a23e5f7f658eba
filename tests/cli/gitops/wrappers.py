"""Wrap a policy or a responder list as some tool would have it. This uses none of Usher's code."""

import json
import textwrap

import yaml

ANNOTATION = "usher.dev/eviction-responders"
PLACEHOLDERS = [
    *["{{ .Values.x }}", "{{x}}", "${{ values.x }}", "{% raw %}x{% endraw %}", "<%= @x %>"],
    *["${X}", "${var.x}", "$X", "$(X)", "<< inputs.x >>", "((x))", "[[ .x ]]", "#{X}#"],
    *["@X@", "__X__", "%X%", "<X>", "<path:secret/data/a#x>", '{{ index .Values "x" }}'],
]
STATEMENTS = [
    ("{{- if .Values.enabled }}", "{{- end }}"),
    ("{{/* a\ncomment */}}", ""),
    ("{% for each in items %}", "{% endfor %}"),
    ("{# a comment #}", ""),
    ("<% if enabled %>", "<% end %>"),
    ("%{ if enabled ~}", "%{ endif ~}"),
    ("% if enabled:", "% endif"),
    ("@if(enabled)", "@endif"),
    ("# {{ if .enabled }}", "# {{ end }}"),
    ("#{% for each in items %}", "#{% endfor %}"),
    ("[[ range .items ]]", "[[ end ]]"),
    ('#@ load("@ytt:data", "data")\n#@overlay/match by=overlay.all\n---', ""),
]
KEYS = ["spec", "definition", "manifest", "values", "patch", "data", "extraObjects", "a.b"]
LANGUAGES = {
    ".jsonnet": "local a = import 'a.libsonnet';\na + JSON\n",
    ".cue": "package a\n\nobject: JSON\n",
    ".tf": 'resource "kubectl_manifest" "a" {\n  yaml_body = <<-EOT\nINDENTED  EOT\n}\n',
    ".ts": "new ApiObject(this, 'a', JSON);\n",
    ".py": "Resource('a', yaml.safe_load(QUOTED))\n",
    ".dhall": "let a = QUOTED in a\n",
    ".nix": "{ a = ''\nINDENTED''; }\n",
    ".sh": "kubectl apply -f - <<EOF\nTEXTEOF\n",
    "": "apply:\n\techo QUOTED | kubectl apply -f -\n",
    **dict.fromkeys([".yaml.gotmpl", ".yml.j2", ".tftpl", ".tpl", ".txt", ".YAML"], "TEXT"),
}
FOLDERS = [
    "",
    "a/b/",
    ".hidden/",
    "chart/templates/",
    "node_modules/a/",
    "with space/é/",
    "[it's] $a*/",
]


def draw_file(draw, *, is_valid):
    """Return the name and the content of a file. A valid one may have placeholders."""
    has_placeholder = is_valid and draw.random() < 0.6
    value = _payload(draw, "SLOT" if has_placeholder else "drain" if is_valid else "Not A Name")
    for _ in range(draw.choice([0, 0, 1, 2, 3])):
        value = _nested(draw, value)
    text, suffix = _dumped(draw, value), draw.choice([".yaml", ".yml"])
    if draw.random() < 0.3:
        before, after = draw.choice(STATEMENTS)
        text = f"{before}\n{text}{after}\n"
    if draw.random() < 0.35:
        suffix, form = draw.choice(list(LANGUAGES.items()))
        forms = {"JSON": json.dumps(value, indent=2), "QUOTED": json.dumps(text), "TEXT": text}
        forms["INDENTED"] = textwrap.indent(text, "    ")
        text = next(form.replace(word, new) for word, new in forms.items() if word in form)
    text = text.replace("SLOT", draw.choice(PLACEHOLDERS))  # Tools replace text, wherever it is.
    text = text.replace("\n", draw.choice(["\n", "\n", "\r\n"]))
    encoding = draw.choice(["utf-8", "utf-8", "utf-8-sig", "utf-16"])
    return f"{draw.choice(FOLDERS)}planted{suffix}", text.encode(encoding)


def _payload(draw, word):
    priority = "SLOT" if word == "SLOT" and draw.random() < 0.5 else 10000
    responders = [{"name": f"acme.io/{word}", "priority": priority}]
    annotations = {ANNOTATION: json.dumps(responders).replace('"SLOT"', "SLOT")}
    containers = [{"name": "a", "image": "a"}]
    wait = {"atMost": "4h" if word == "drain" else word, "minAge": "5m"}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a"}}
    policy = pod | {"apiVersion": "usher.dev/v1alpha1", "kind": "ResponderPolicy"}
    pointer = f"/metadata/annotations/{ANNOTATION.replace('/', '~1')}"
    return draw.choice(
        [
            policy | {"spec": {"podSelector": {}, "wait": wait}},
            policy | {"spec": {"podSelector": {}, "responders": responders}},
            pod | {"spec": {"containers": containers, "evictionResponders": responders}},
            pod | {"metadata": {"name": "a", "annotations": annotations}},
            {"podAnnotations": annotations},
            {"podTemplate": {"spec": {"evictionResponders": responders}}},
            [{"op": "add", "path": "/spec/evictionResponders", "value": responders}],
            [{"op": "add", "path": pointer, "value": annotations[ANNOTATION]}],
        ]
    )


def _nested(draw, value):
    inner = draw.choice([value, value, [value], _dumped(draw, value), [_dumped(draw, value)]])
    kind = draw.choice([None, None, "Release", "ReleaseList"])
    head = {"apiVersion": "acme.io/v1", "kind": kind, "items": []} if kind else {}
    return head | {draw.choice(KEYS): inner}


def _dumped(draw, value):
    if draw.random() < 0.25:
        return json.dumps(value, indent=draw.choice([None, 2])) + "\n"
    return yaml.safe_dump(value, default_flow_style=draw.choice([False, False, None]), width=10**6)
