"""What every released route accepts: methods, review versions and content encodings."""

import gzip
import json

import pytest

from tests.builders.reviews import UID, creation, encoded, refused_creation
from tests.webhook.running import JSON
from webhook.settings import WebhookSettings

GZIP = {**JSON, "Content-Encoding": "GZip"}
BODY = encoded(refused_creation())
PACKED = gzip.compress(BODY)

every_route = pytest.mark.parametrize("path", ["/validate", "/mutate", "/gate"])


@every_route
@pytest.mark.parametrize("version", ["admission.k8s.io/v1", "admission.k8s.io/v1beta1"])
async def test_response_has_the_version_of_the_request(post, path, version):
    answer = await post(creation(api_version=version), path=path)
    assert json.loads(answer.body)["apiVersion"] == version
    assert (answer.response["uid"], answer.response["allowed"]) == (UID, True)


@every_route
async def test_other_requests_are_http_errors(client, post, path):
    assert (await client.get(path)).status == 405
    assert (await post(creation(), path=f"{path}s")).status == 404
    assert (await post(creation(api_version="admission.k8s.io/v2"), path=path)).status == 400
    assert (await post(creation(), path=path, headers={"Content-Type": "text/html"})).status == 415


@every_route
async def test_gzip_gets_the_same_response(post, path):
    plain = await post(data=BODY, path=path)
    for data in (PACKED, gzip.compress(BODY[:100]) + gzip.compress(BODY[100:])):
        answer = await post(data=data, path=path, headers=GZIP)
        assert (answer.status, answer.body) == (200, plain.body)


@pytest.mark.parametrize(
    "data",
    [
        BODY,
        b"",
        PACKED[:-1],
        PACKED[:-8] + bytes(8),
        PACKED + b"junk",
        gzip.compress(b"") * 16 + PACKED,
    ],
    ids=["plain", "empty", "truncated", "checksum", "trailing", "members"],
)
async def test_bad_gzip_is_rejected(post, data):
    answer = await post(data=data, headers=GZIP)
    assert answer.status == 400
    assert b"gzip" in answer.body


@pytest.mark.parametrize(("excess", "status"), [(0, 200), (1, 413)])
async def test_size_limit_applies_after_decompression(post, excess, status):
    padding = gzip.compress(b" " * (WebhookSettings.max_body - len(BODY) + excess))
    assert (await post(data=PACKED + padding, headers=GZIP)).status == status


def test_gzip_works_through_the_whole_server(site):
    assert site.call(data=PACKED, headers=GZIP).response["allowed"] is False
