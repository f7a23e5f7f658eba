"""A list decodes its items, reports the unreadable ones, and holds one page at a time."""

import sys

import pytest
from msgspec import Raw

from cluster.resources import PODS
from cluster.responses.listing import Listing, Page, as_document, as_json, fail_list
from rules.model.api import ApiType
from rules.model.decode import DecodeError
from tests.fakes.lists import fake_list


class Counted(ApiType):
    count: int


list_counts = fake_list(lambda _: [{"count": 1}, {"count": "two"}, {"count": 3}])


async def test_unreadable_item_fails_the_list_by_default():
    with pytest.raises(DecodeError, match="count: must be an integer"):
        await list_counts(PODS, Counted)


async def test_list_goes_on_if_on_unreadable_returns():
    skipped = []

    def skip(resource, item, error):
        skipped.append((resource, bytes(item), str(error)))

    assert await list_counts(PODS, Counted, on_unreadable=skip) == (
        Counted(count=1),
        Counted(count=3),
    )
    assert skipped == [(PODS, b'{"count":"two"}', "count: must be an integer")]


async def test_first_page_requests_no_other():
    async def pages():
        yield Page([Raw(b'{"count":1}')], "1")
        raise AssertionError("the second page was requested")

    assert await Listing(PODS, pages(), Counted, fail_list).first_page() == (Counted(count=1),)


@pytest.mark.parametrize("model", [Counted, as_document, as_json])
async def test_page_is_freed_before_the_next_is_requested(model):
    body = bytearray(b'{"count":1}')
    references = []

    async def pages():
        for _ in range(2):
            references.append(sys.getrefcount(body))
            yield Page([Raw(body)], "1")

    assert len(await Listing(PODS, pages(), model, fail_list)) == 2
    assert references[0] == references[1]
