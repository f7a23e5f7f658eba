"""``audit``, ``status -f``, ``plan`` and ``nodes`` read the same dumps, at any size."""

import bz2
import gzip
import json
import lzma
import tracemalloc
from textwrap import indent

import pytest
import yaml

from cli.manifests import dumps
from cli.manifests.dumps import read_dump
from cli.manifests.objects import Manifest, read_manifests
from cluster.files import documents
from cluster.files.lists import read_item_by_item
from tests.cli.conftest import NOW
from tests.counted_calls import count_calls
from tools.bench.large_inputs import dump

COMMANDS = ["audit", "status -f", "plan", "nodes"]
NODE = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "node-é"}}
ITEMS = [NODE, *json.loads(dump(2))["items"]]


def as_list(items):
    return {"apiVersion": "v1", "items": items, "kind": "List"}


def as_yaml(*values):
    return yaml.safe_dump_all(json.loads(json.dumps(values)), allow_unicode=True)


JSON, YAML = json.dumps(as_list(ITEMS), indent=4), as_yaml(as_list(ITEMS))
HALVES = [as_list(ITEMS[:2]), as_list([]), as_list(ITEMS[2:])]
PODS = [{k: v for k, v in pod.items() if k not in ("apiVersion", "kind")} for pod in ITEMS[1:3]]
TYPED = [NODE, as_list(PODS) | {"kind": "PodList"}, as_list(ITEMS[3:])]
STREAMED = {
    "JSON": JSON.encode(),
    "one line": json.dumps(as_list(ITEMS), ensure_ascii=False).encode(),
    "joined Lists": "".join(json.dumps(each, indent=2) for each in HALVES).encode(),
    "single objects": "\n".join(map(json.dumps, ITEMS)).encode(),
    "typed List": "\n".join(map(json.dumps, TYPED)).encode(),
    "UTF-16": JSON.encode("utf-16"),
    "BOM": JSON.encode("utf-8-sig"),
    "joined BOMs": b"".join(json.dumps(each).encode("utf-8-sig") for each in HALVES),
    "YAML": YAML.encode(),
    "CRLF": YAML.replace("\n", "\r\n").encode(),
    "indented YAML": f"kind: List\nitems:\n{indent(as_yaml(ITEMS), '  ')}".encode(),
    "joined YAML": f"# dump\n---\n{as_yaml(*TYPED)}---\n".encode(),
}
WHOLE = {
    "documents": as_yaml(*ITEMS).encode(),
    "alias": YAML.replace("namespace: shop", "namespace: *n").replace("*n", "&n shop", 1).encode(),
}
FORMS = STREAMED | WHOLE


def described(parts):
    return [
        (each.document.number, each.item, each.value, each.field_position("metadata.name"))
        if isinstance(each, Manifest)
        else each
        for each in parts
    ]


@pytest.mark.parametrize("form", FORMS)
def test_dump_has_the_objects_and_positions_of_a_manifest(form):
    found = described(read_dump("dump", FORMS[form]))
    assert [value for _, _, value, _ in found] == ITEMS
    assert found == described(read_manifests("dump", FORMS[form]))


@pytest.mark.parametrize("form", STREAMED)
def test_output_of_kubectl_is_read_item_by_item(form):
    found = list(read_item_by_item(STREAMED[form]))
    assert sum(len(each.value.get("items", [each])) for each in found) == len(ITEMS) <= len(found)


@pytest.mark.parametrize("command", COMMANDS)
def test_command_takes_every_form_above_the_limits_of_a_manifest(usher, monkeypatch, command):
    monkeypatch.setattr(documents, "MAX_BYTES", 100)
    monkeypatch.setattr(documents, "MAX_ELEMENTS", 10)
    monkeypatch.setattr("cli.manifests.sources.Source.read.__defaults__", (100,))
    runs = [usher(*command.split(), "-", "--now", NOW, stdin=data) for data in FORMS.values()]
    assert {run.exit_code for run in runs} <= {0, 1}
    assert len({run.stdout.splitlines()[-1] for run in runs}) == 1


@pytest.mark.parametrize(
    "text",
    [
        JSON[:-200],
        JSON.replace('"kind": "List"', '"kind": "List", "items": []'),
        JSON.replace('"name": "db-1"', '"name": "a", "name": "b"', 1),
        YAML + "items: []\n",
        YAML.replace("name: db-1", "name: [db-1", 1),
        YAML.replace("name: db-1", "name: db-1\n    name: db-2", 1),
        YAML.replace("kind: List", "kind: Inventory"),
    ],
    ids=["cut", "two lists", "JSON key", "two YAML lists", "syntax", "YAML key", "no List"],
)
def test_dump_has_the_errors_of_a_manifest_and_no_object_twice(text):
    def errors(parts):
        return [getattr(each, "problems", each) for each in parts if getattr(each, "problems", 1)]

    found, whole = (
        list(read_dump("dump", text.encode())),
        list(read_manifests("dump", text.encode())),
    )
    assert errors(found) == errors(whole)
    assert len(found) == len(whole) or errors(found)
    objects = [(each.document.number, each.item) for each in found if isinstance(each, Manifest)]
    assert len(objects) == len(set(objects))


@pytest.mark.parametrize("form", [json.dumps, as_yaml])
def test_one_finding_needs_neither_the_whole_list_nor_its_positions(form):
    data = form(json.loads(dump(0, pods=1000))).encode()
    tracemalloc.start()
    try:
        for each in read_dump("dump", data):
            position = each.field_position("spec") if each.item == 999 else None
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert position.members.keys() == {"containers"}
    assert peak < 3 * len(data)  # Parsed objects take about ten times as much.


@pytest.fixture(params=["small", "large"])
def any_size(request, monkeypatch):
    if request.param == "large":
        monkeypatch.setattr(dumps, "_MAX_REPARSED_BYTES", 0)


def errors_of(data):
    return [each for each in read_dump("dump", data) if not isinstance(each, Manifest)]


@pytest.mark.usefixtures("any_size")
@pytest.mark.parametrize("form", ["JSON", "JSON in UTF-16", "YAML"])
def test_dump_that_is_cut_at_any_byte_says_so(form):
    values = {"a": [True, None, -1.5, "1", "é\n\u0001", "two\nlines\n"]}
    value = as_list([NODE, NODE | {"spec": values}])
    text = as_yaml(value) if form == "YAML" else json.dumps(value, indent=1, ensure_ascii=False)
    data = text.strip().encode("utf-16" if "16" in form else "utf-8")
    assert errors_of(data) == []
    for end in (0, *range(2, len(data))):  # Half of a BOM is no text at all.
        assert ["was cut off" in each.message for each in errors_of(data[:end])] == [True], end


@pytest.mark.parametrize("command", [*COMMANDS, "validate --stored"])
@pytest.mark.parametrize(
    "text", [JSON[:5], JSON[:-200], YAML[: YAML.rindex("\n- ") + 1]], ids=["start", "JSON", "YAML"]
)
def test_command_exits_with_2_for_a_dump_that_was_cut_off(usher, command, text):
    run = usher(*command.split(), "-", stdin=text)
    assert (run.exit_code, "was cut off" in run.stdout + run.stderr) == (2, True)


WARNING = "Warning: v1 Endpoints is deprecated\n"
SERVER_ERROR = "Error from server (Forbidden): evictions is forbidden\n"


@pytest.mark.usefixtures("any_size")
@pytest.mark.parametrize(
    ("text", "line", "words"),
    [
        (WARNING + JSON, 1, "2>&1"),
        ("error: You must be logged in to the server\n", 1, "holds no Kubernetes object"),
        (SERVER_ERROR + YAML, 1, "objects may be missing"),
        (YAML + SERVER_ERROR, YAML.count("\n") + 1, "objects may be missing"),
        (f"{JSON}\n{SERVER_ERROR}", JSON.count("\n") + 2, "objects may be missing"),
        (YAML + "a: b: c\n", YAML.count("\n") + 1, "must be valid YAML"),
        (YAML.replace("name: node-é", "name: a: b"), 6, "must be valid YAML"),
        (JSON.replace('"Node"', '"Node" 1'), 6, "must be valid"),
    ],
    ids=[
        *("warning", "only an error", "error first", "YAML error", "JSON error"),
        *("end", "YAML item", "JSON item"),
    ],
)
def test_flaw_is_reported_at_its_line(text, line, words):
    assert [(each.line, words in each.message) for each in errors_of(text.encode())] == [
        (line, True)
    ]


@pytest.mark.usefixtures("any_size")
@pytest.mark.parametrize("data", [*WHOLE.values(), (WARNING + YAML).encode()], ids=[*WHOLE, "key"])
def test_valid_dump_has_the_same_objects_at_any_size(data):
    assert [each.value for each in read_dump("dump", data)] == ITEMS


@pytest.mark.parametrize("form", [json.dumps, as_yaml])
def test_flawed_dump_needs_no_more_memory_than_a_whole_one(form, monkeypatch):
    monkeypatch.setattr(dumps, "_MAX_REPARSED_BYTES", 0)
    text = form(as_list(json.loads(dump(0, pods=300))["items"]))
    flawed = [text[:-99], f"Warning: a: b\n{text}", f"{text}\n{SERVER_ERROR}", f"{text}\na: b: c"]
    for data in map(str.encode, flawed):
        tracemalloc.start()
        try:
            errors = errors_of(data)
            _, peak = tracemalloc.get_traced_memory()
        finally:
            tracemalloc.stop()
        assert (len(errors), peak < 3 * len(data)) == (1, True)


@pytest.mark.parametrize("command", [*COMMANDS, "replay", "restore", "validate"])
@pytest.mark.parametrize(("module", "name"), [(gzip, "gzip"), (bz2, "bzip2"), (lzma, "xz")])
def test_compressed_input_has_one_error_that_names_the_way_out(usher, command, module, name):
    run = usher(*command.split(), "-", stdin=module.compress(JSON.encode()))
    assert run.exit_code == 2
    output = run.stdout + run.stderr
    assert output.count(f"is compressed with {name}; decompress it first") == 1
    assert "JSON" not in output


@pytest.mark.parametrize("command", ["audit", "status -f"])
def test_namespace_that_the_dump_lacks_gets_a_warning(usher, command):
    warning = "Warning: the dump has no object in the namespace"
    assert warning not in usher(*command.split(), "-", "-n", "shop", stdin=JSON).stderr
    assert f"{warning} 'shpo'" in usher(*command.split(), "-", "-n", "shpo", stdin=JSON).stderr


def test_pdbs_add_little_to_the_cost_of_a_plan(usher):
    def calls(count):
        spec = [{"selector": {"matchLabels": {"app": f"a{n}"}}} for n in range(count)]
        kind = {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget"}
        pdbs = [kind | {"metadata": {"namespace": "shop"}, "spec": each} for each in spec]
        text = json.dumps(as_list(json.loads(dump(100))["items"] + pdbs))
        return count_calls(lambda: usher("plan", "-", "--now", NOW, stdin=text))

    calls(1)  # imports the command
    assert calls(50) < 1.4 * calls(0)
