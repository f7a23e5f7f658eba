"""Derives odd, large and many objects from a sample and from what Usher reads of its kind."""

import json
from copy import deepcopy
from functools import cache
from itertools import pairwise
from pathlib import Path
from typing import Any, NamedTuple

from tests.tenant_sweep.reads import fields_of_model, fields_of_value, metadata_keys, record_reads
from tests.tenant_sweep.samples import SAMPLES, renamed, resource_of, uid_of
from tests.tenant_sweep.server import MAX_ANNOTATION_BYTES, annotation_bytes
from tests.tenant_sweep.storage import timestamp

UNSTORABLE = Path(__file__).with_name("unstorable.json")
"""By sample and field, the values that a real API server rejects, drops or replaces."""
ABSENT = object()
_TEXT = "[/b] %s {0} \\ \x00\x1b[2J\n\N{RIGHT-TO-LEFT OVERRIDE}\N{SUPERSCRIPT TWO}<" * 8
_VALUES = {
    "object": {"absent": ABSENT},
    "list": {"absent": ABSENT},
    "boolean": {"true": True, "false": False},
    "integer": {"negative": -(2**31), "zero": 0, "int32": 2**31 - 1, "int64": 2**63 - 1},
    "string": {
        "absent": ABSENT,
        "text": _TEXT,
        "digits": "9" * 63,
        "duration": f"{'9' * 20}h",
        "percent": "2147483647%",
        "quantity": "1e300",
    },
    "time": {
        "absent": ABSENT,
        "year-0": "0000-01-01T00:00:00Z",
        "year-1": "0001-01-01T00:00:01Z",
        "year-9999": "9999-12-31T23:59:59Z",
        "year-10000": "9999-12-31T23:59:59-23:59",
        "lower-case": "2026-07-01t12:00:00z",
    },
}
_KEY_VALUES = {
    "empty": "",
    "true": "true",
    "text": _TEXT,
    "digits": "9" * 5000,
    "duration": f"{'9' * 20}h",
    "year-1": "0001-01-01T00:00:00+23:59",
    "year-9999": "9999-12-31T23:59:59Z",
    "json": '[{"name": 1, "priority": 1e999}, null]',
    "nested": "[" * 2000,
}
_KEY_GROUPS = 2
"""A key can make Usher skip an object, so each object has only some of the keys."""
_LARGEST_BYTES = 1_200_000
"""With the annotations, this is just below etcd's limit of 1.5 MiB."""
_SET_BY_SERVER = (
    "name",
    "namespace",
    "uid",
    "resourceVersion",
    "generation",
    "creationTimestamp",
    "deletionTimestamp",
    "deletionGracePeriodSeconds",
)


class Case(NamedTuple):
    """One change to a sample."""

    sample: str
    field: str
    value_name: str
    path: tuple[str | int, ...]
    value: Any

    def __str__(self):
        return f"{self.sample}: {self.field} = {self.value_name}"

    def sent(self, namespace):
        """Return the object that the tenant sends."""
        return _with_value(SAMPLES[self.sample].build(namespace), self.path, self.value)

    def served(self, namespace):
        """Return it as it is stored. Only built-in kinds have their times converted to UTC."""
        document = self.sent(namespace)
        if self.value_name == "year-10000" and not _is_custom(document):
            fraction = ".000000" if document["kind"] == "Lease" else ""
            return _with_value(document, self.path, f"10000-01-01T23:58:59{fraction}Z")
        return document


def _is_custom(document):
    return "alpha" in document["apiVersion"]


def _with_value(document, path, value):
    document = parent = deepcopy(document)
    for step, following in pairwise(path):
        if isinstance(parent, list) and not parent:
            parent.append({})
        elif isinstance(parent, dict):
            parent.setdefault(step, [] if following == 0 else {})
        parent = parent[step]
    if isinstance(parent, list):
        parent[:1] = [] if value is ABSENT else [value]
    elif value is ABSENT:
        del parent[path[-1]]
    else:
        parent[path[-1]] = value
    return document


def value_at(document, path):
    try:
        for step in path:
            document = document[step]
    except KeyError, IndexError, TypeError:
        return ABSENT
    return document


def field_cases(name):
    """Yield each extreme value of each field, whether or not an API server would store it."""
    document = SAMPLES[name].build("any")
    fields = set(fields_of_value(document))
    for model in record_reads().models[resource_of(document)]:
        fields |= fields_of_model(model)
    cases = {}
    for path, type_ in sorted(fields, key=str):
        if path in ((), ("metadata",), ("apiVersion",), ("kind",)):
            continue
        if path[0] == "metadata" and path[1] in _SET_BY_SERVER:
            continue
        field = ".".join(map(str, path))
        for value_name, value in _VALUES[type_].items():
            if value != value_at(document, path):
                sent = _in_microseconds(value) if type_ == "time" and name == "lease" else value
                cases[field, value_name] = Case(name, field, value_name, path, sent)
    return list(cases.values())


def _in_microseconds(time):
    return time if time is ABSENT else f"{time[:19]}.000000{time[19:]}"


@cache
def _unstorable():
    return json.loads(UNSTORABLE.read_text("utf-8"))


def is_storable(case):
    """A field that the recording does not know gets every value."""
    return case.value_name not in _unstorable().get(case.sample, {}).get(case.field, "").split()


def metadata_cases(name):
    metadata = SAMPLES[name].build("any")["metadata"]
    for group in range(_KEY_GROUPS):
        keys = [key for key in metadata_keys()[group::_KEY_GROUPS] if not _is_validated(key)]
        for value_name, value in _KEY_VALUES.items():
            room = MAX_ANNOTATION_BYTES // len(keys) - 100
            annotations = dict.fromkeys(keys, value[:room]) | metadata.get("annotations", {})
            path = ("metadata", "annotations")
            yield Case(name, f"annotations of group {group}", value_name, path, annotations)
        for value_name, value in (("empty", ""), ("digits", "9" * 63)):
            labels = dict.fromkeys(keys, value) | metadata.get("labels", {})
            yield Case(name, f"labels of group {group}", value_name, ("metadata", "labels"), labels)
    yield Case(name, "name", "longest", ("metadata", "name"), "n" * 52)


def _is_validated(key):
    """Whether the API server checks the value of this annotation."""
    return key.endswith(("/pod-deletion-cost", "/config.mirror"))


def _named_like_ushers(name, namespace):
    """Yield the sample under each name that Usher uses, for its own objects or for a pod's."""
    sample = SAMPLES[name].build(namespace)
    for each in sorted(record_reads().names[resource_of(sample)]):
        yield renamed(sample, each.format(uid=uid_of(namespace, "Pod", "db-0")))


def _with_needs(name, namespace, *documents):
    return [*(build(namespace) for build in SAMPLES[name].needs), *documents]


def odd_objects(name):
    """Return the objects of each case, by its description.

    Each case has a namespace of its own, so that it can have a fixed name, and hides no other case.
    """
    cases = [*filter(is_storable, field_cases(name)), *metadata_cases(name)]
    found = {}
    for number, case in enumerate(cases):
        found[str(case)] = _with_needs(name, f"a-{number}", case.served(f"a-{number}"))
    terminating = SAMPLES[name].build("a-terminating")
    terminating["metadata"] |= {"deletionTimestamp": timestamp(), "finalizers": ["example.com/f"]}
    found[f"{name}: terminating"] = _with_needs(name, "a-terminating", terminating)
    for number, _ in enumerate(_named_like_ushers(name, "any")):
        namespace = f"a-named-{number}"
        document = list(_named_like_ushers(name, namespace))[number]
        description = f"{name}: named {document['metadata']['name']}"
        found[description] = _with_needs(name, namespace, document)
    return found


def largest(name, namespace):
    """The name of an owner has no limit in any kind, and JSON makes it six times as long."""
    document = deepcopy(SAMPLES[name].build(namespace))
    metadata, key = document["metadata"], "example.com/large"
    room = MAX_ANNOTATION_BYTES - annotation_bytes(document) - len(key)
    metadata["annotations"] = metadata.get("annotations", {}) | {key: "<" * room}
    owner = {"apiVersion": "v1", "kind": "Secret", "name": "<" * _LARGEST_BYTES, "uid": "large"}
    metadata["ownerReferences"] = [*metadata.get("ownerReferences", ()), owner]
    return document


def large_objects(name):
    return _with_needs(name, "a-large", largest(name, "a-large"))


def many_objects(name, count):
    """Return copies of a sample in one namespace, which share its pod, owner or selector."""
    copies = [SAMPLES[name].build("a-many", number) for number in range(count)]
    others = (renamed(e, f"{e['metadata']['name']}-{n}") for n, e in enumerate(copies[1:]))
    return _with_needs(name, "a-many", copies[0], *others)
