"""A private record that extends a released tuple."""

import copy

from rules._drain.hold.pod_view import ObservedPod
from rules.api import Pod
from rules.facts import LivePod, PodToEvict

RELEASED = PodToEvict(LivePod("uid"), Pod(), labels={}, annotations={})
BOTH = ObservedPod.extend(RELEASED, is_initializing=True, is_serving=True)


def test_extended_tuple_unpacks_like_its_base_tuple_and_equals_it():
    assert [*BOTH] == [*RELEASED]
    assert BOTH == RELEASED == BOTH
    assert BOTH != "another type"


def test_extended_tuples_differ_if_an_added_field_differs():
    assert ObservedPod.extend(RELEASED, is_initializing=True, is_serving=False) != BOTH
    assert ObservedPod.extend(RELEASED, is_initializing=True, is_serving=True) == BOTH


def test_copies_of_an_extended_tuple_keep_the_added_fields():
    moved = BOTH._replace(node="node-1")
    assert (moved.node, moved.is_initializing, moved.is_serving) == ("node-1", True, True)
    assert copy.copy(BOTH).is_serving
