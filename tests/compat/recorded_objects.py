"""Reads the objects that a release stored, and checks that decoding loses nothing."""

import json

import msgspec

from tests.compat import RELEASED


def lines(release, file):
    return [json.loads(line) for line in (RELEASED / release / file).read_text().splitlines()]


def stored(release, kind, name=""):
    objects = lines(release, "export.jsonl") + lines(release, "objects.jsonl")
    found = [each for each in objects if each["kind"] == kind and name in each["metadata"]["name"]]
    assert found
    return found


def leaves(value, path=()):
    if isinstance(value, dict | list | tuple):
        items = value.items() if isinstance(value, dict) else enumerate(value)
        return {leaf for key, item in items for leaf in leaves(item, (*path, key))}
    return {(path, value)} if value else set()


def assert_nothing_lost(document, decoded):
    assert leaves(document) <= leaves(msgspec.to_builtins(decoded))
