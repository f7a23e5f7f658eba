"""The body of a server-side apply carries any text, in Usher's client and in the SDK's."""

import json
import sys

import pytest
import yaml
from usher_responder._apply import encode_apply as encode_in_sdk

from cluster._connection.apply import encode_apply

SURROGATES = range(0xD800, 0xE000)
both = pytest.mark.parametrize("encode", [encode_apply, encode_in_sdk], ids=["usher", "sdk"])


@both
def test_every_character_means_the_same_as_yaml_and_as_json(encode):
    codes = (code for code in range(sys.maxunicode + 1) if code not in SURROGATES)
    document = {"message": " ".join(map(chr, codes))}
    body = encode(document)
    assert yaml.load(body, yaml.CSafeLoader) == json.loads(body) == document


@both
def test_lone_surrogate_is_replaced(encode):
    assert json.loads(encode({"message": "caf\udce9.db"})) == {"message": "caf?.db"}
