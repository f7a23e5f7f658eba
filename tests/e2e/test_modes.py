"""What clients notice of the two modes, row by row as ``docs/deviations.md`` has it."""

from collections.abc import Callable
from http import HTTPStatus
from typing import NamedTuple

import pytest

from tests.e2e.api import STRATEGIC_PATCH, Answer, Object
from tests.e2e.cluster import Cluster, path_of
from tests.e2e.objects import eviction, initial_status, request
from tools.controlplane import Mode

pytestmark = [
    pytest.mark.e2e,
    # The same release in both modes, so that only the mode differs.
    pytest.mark.parametrize("cluster", [Mode.NATIVE, Mode.CRD_1_34], indirect=True, ids=str),
]


def _status(cluster: Cluster, namespace: str, status: Object) -> Answer:
    """Store an Eviction, and give it ``status``."""
    assert cluster.create(namespace, eviction()).ok
    path = path_of(eviction(), namespace, "pod-1-web-0")
    return cluster.replace(namespace, cluster.api("GET", path).body | {"status": status}, "status")


def strategic_merge_patch(cluster: Cluster, namespace: str) -> Answer:
    assert cluster.create(namespace, request()).ok
    path = path_of(request(), namespace, "drain-web-0")
    changes = {"metadata": {"labels": {"team": "db"}}}
    return cluster.api("PATCH", path, changes, content_type=STRATEGIC_PATCH)


def value_of_a_wrong_type(cluster: Cluster, namespace: str) -> Answer:
    document = request()
    document["spec"]["requester"] = 5
    return cluster.create(namespace, document)


def missing_spec(cluster: Cluster, namespace: str) -> Answer:
    document = request()
    del document["spec"]
    return cluster.create(namespace, document)


def long_message(cluster: Cluster, namespace: str) -> Answer:
    status = initial_status()
    status["responders"][0]["message"] = "a" * 4001
    return _status(cluster, namespace, status)


def whole_number_with_a_fraction(cluster: Cluster, namespace: str) -> Answer:
    return _status(cluster, namespace, initial_status() | {"observedGeneration": 1.0})


def unreadable_status_of_a_new_object(cluster: Cluster, namespace: str) -> Answer:
    return cluster.create(namespace, eviction() | {"status": {"observedGeneration": "one"}})


class _Notice(NamedTuple):
    """An HTTP status, a part of the message, and how many causes."""

    code: int
    words: str = ""
    causes: int = 0


_BAD = HTTPStatus.BAD_REQUEST
_INVALID = HTTPStatus.UNPROCESSABLE_ENTITY
_UNSUPPORTED = HTTPStatus.UNSUPPORTED_MEDIA_TYPE


@pytest.mark.parametrize(
    ("write", "native", "crd"),
    [
        (strategic_merge_patch, _Notice(200), _Notice(_UNSUPPORTED, "merge-patch")),
        (value_of_a_wrong_type, _Notice(_BAD), _Notice(_INVALID, "spec.requester", 1)),
        (missing_spec, _Notice(_INVALID, "spec.", 3), _Notice(_INVALID, "spec: Required", 1)),
        (
            long_message,
            _Notice(_INVALID, "more than 4000 characters", 1),
            _Notice(_INVALID, "more than 4000 bytes", 1),
        ),
        (whole_number_with_a_fraction, _Notice(_BAD), _Notice(200)),
        (unreadable_status_of_a_new_object, _Notice(_BAD), _Notice(201)),
    ],
    ids=lambda value: value.__name__ if callable(value) else "",
)
def test_crd_and_native_mode_differ_as_documented(
    cluster: Cluster,
    namespace: str,
    write: Callable[[Cluster, str], Answer],
    native: _Notice,
    crd: _Notice,
) -> None:
    expected = native if cluster.is_native else crd
    answer = write(cluster, namespace)
    assert answer.code == expected.code, answer.body
    assert answer.ok or expected.words in answer.message
    assert len(answer.causes) == expected.causes
