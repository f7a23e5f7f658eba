"""Records what Usher reads in ordinary trials: the kinds, their fields, and the names."""

import re
import sys
from collections import defaultdict
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from types import SimpleNamespace

import msgspec
import pytest
from msgspec import inspect

from rules.model import decode
from rules.model.api import Time
from tests.sweep.processes import PACKAGES
from tests.sweep.users import PROCESSES
from tests.tenant_sweep.samples import SAMPLES, resource_of, uid_of
from tests.tenant_sweep.trial import play

PRODUCT = tuple(Path(sys.modules[name].__file__).parent for name in (*PACKAGES, "drain", "rules"))
"""The directories of Usher's code."""
_find_keys = re.compile(r'"((?:[a-z0-9-]+\.)+[a-z]+/[A-Za-z][\w.-]*[A-Za-z0-9])"').findall
_is_time = re.compile(r"\d{4}-\d\d-\d\dT").match
_TYPES = {inspect.StrType: "string", inspect.IntType: "integer", inspect.BoolType: "boolean"}
_VALUE_TYPES = {str: "string", int: "integer", bool: "boolean"}


@dataclass(frozen=True)
class Reads:
    readers: dict[str, set[str]]
    """By resource, the servers, responders and commands that get, list or watch it."""
    models: dict[str, set[type]]
    """What they decode each resource into."""
    names: dict[str, set[str]]
    """By resource, the names that they write or ask for. ``{uid}`` stands for a pod's UID."""


@cache
def record_reads():
    """Play one trial with every sample, each in a namespace of its own."""
    objects = [
        build(f"a-{name}")
        for name, sample in SAMPLES.items()
        for build in (sample.build, *sample.needs)
    ]
    with pytest.MonkeyPatch.context() as patch:
        decoded = _record_decoding(patch)
        trial = play(objects)
    assert not trial.violations, trial.violations
    readers, models, names = defaultdict(set), defaultdict(set), defaultdict(set)
    for resource, changes in trial.storage.history.items():
        for metadata in (each.after["metadata"] for each in changes if each.after):
            models[resource] |= decoded[metadata["uid"]]
    for request in trial.server.requests:
        selected = request.query.get("fieldSelector", "").partition("metadata.name=")[2]
        name = (request.name or selected).replace(uid_of(request.namespace, "Pod", "db-0"), "{uid}")
        if name and ("{uid}" in name or not request.namespace.startswith("a-")):
            names[request.resource].add(name)
        if request.resource and request.verb in ("get", "list", "watch"):
            readers[request.resource].add(request.user)
    return Reads(readers, models, names)


def is_read_by_servers(sample):
    """Otherwise only commands read the sample, and a drain would add nothing but time."""
    readers = record_reads().readers[resource_of(SAMPLES[sample].build("any"))]
    return not readers.isdisjoint(PROCESSES)


def _record_decoding(patch):
    """Return the models that each object is decoded into from now on, by the object's UID."""
    decoded, convert, make_decoder = defaultdict(set), msgspec.convert, decode._decoder

    def note(document, model):
        if isinstance(document, dict) and isinstance(document.get("metadata"), dict):
            decoded[document["metadata"].get("uid")].add(model)

    def recording_convert(document, model, **options):
        note(document, model)
        return convert(document, model, **options)

    def recording_decoder(model):
        def read(data):
            result = make_decoder(model).decode(data)
            note(msgspec.json.decode(data), model)
            return result

        return SimpleNamespace(decode=read)

    patch.setattr(msgspec, "convert", recording_convert)
    patch.setattr(decode, "_decoder", recording_decoder)
    return decoded


@cache
def metadata_keys():
    """Return every string in Usher's code that could be the key of a label or an annotation."""
    files = (file for directory in PRODUCT for file in directory.rglob("*.py"))
    return sorted({key for file in files for key in _find_keys(file.read_text("utf-8"))})


@cache
def fields_of_model(model):
    """Return the path and the type of each field. A list stands for its first item."""
    return frozenset(_fields_of_type(inspect.type_info(model), ()))


def _fields_of_type(info, path):
    match info:
        case inspect.Metadata():
            yield from _fields_of_type(info.type, path)
        case inspect.UnionType():
            for member in info.types:
                yield from _fields_of_type(member, path)
        case inspect.StructType():
            yield path, "object"
            for field in info.fields:
                yield from _fields_of_type(field.type, (*path, field.encode_name))
        case inspect.CollectionType():
            yield path, "list"
            yield from _fields_of_type(info.item_type, (*path, 0))
        case inspect.CustomType() if issubclass(info.cls, Time):
            yield path, "time"
        case _ if type(info) in _TYPES:
            yield path, _TYPES[type(info)]


def fields_of_value(value, path=()):
    """The same for a sample, which covers the code that reads plain JSON."""
    if isinstance(value, dict):
        yield path, "object"
        for name, item in value.items():
            yield from fields_of_value(item, (*path, name))
    elif isinstance(value, list):
        yield path, "list"
        for item in value[:1]:
            yield from fields_of_value(item, (*path, 0))
    else:
        yield path, "time" if _is_time(str(value)) else _VALUE_TYPES[type(value)]
