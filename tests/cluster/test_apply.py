"""The body of a server-side apply carries any text."""

import json
import sys

import yaml
from usher_responder._apply import encode_apply

SURROGATES = range(0xD800, 0xE000)


def test_every_character_means_the_same_as_yaml_and_as_json():
    codes = (code for code in range(sys.maxunicode + 1) if code not in SURROGATES)
    document = {"message": " ".join(map(chr, codes))}
    body = encode_apply(document)
    assert yaml.load(body, yaml.CSafeLoader) == json.loads(body) == document


def test_lone_surrogate_is_replaced():
    assert json.loads(encode_apply({"message": "caf\udce9.db"})) == {"message": "caf?.db"}
