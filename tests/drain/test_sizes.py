"""The table of a workload's sizes under ``keepAvailable``."""

import pytest

from drain.sizes import Sizes, compute_sizes

TABLE = {
    # What Usher knows: existing, expected, wanted, to_regain
    "steady": ({}, Sizes(4, 4, 4, 4)),
    "only pod": ({}, Sizes(1, 1, 1, 1)),
    "pod has just left": ({"departed": 1}, Sizes(3, 4, 4, 4)),
    "cache still has a pod that has left": ({"cached": 4}, Sizes(3, 4, 4, 4)),
    "cache lacks a new pod": ({"cached": 3}, Sizes(4, 4, 4, 4)),
    "replacement is denied": ({"recorded": 4}, Sizes(3, 4, 4, 4)),
    "pod on a turn counts once": ({"departed": 1, "recorded": 4}, Sizes(3, 4, 4, 4)),
    "second pod leaves without a turn": ({"departed": 2, "recorded": 3}, Sizes(2, 4, 4, 4)),
    "scale-down removes the missing pod": ({"recorded": 4, "scale": 3}, Sizes(3, 3, 3, 3)),
    "scale-down removes one of two": ({"recorded": 8, "scale": 7}, Sizes(6, 7, 7, 7)),
    "scale-down to zero": ({"recorded": 4, "scale": 0}, Sizes(3, 3, 0, 0)),
    "scale-up adds no expected pod": ({"recorded": 4, "scale": 9}, Sizes(3, 4, 4, 4)),
    "rollout has an extra pod": ({"scale": 4}, Sizes(5, 5, 4, 4)),
    "only pod whose owner wants several": ({"scale": 3}, Sizes(1, 2, 2, 2)),
    "only pod and a denied surge": ({"scale": 2, "without_surge": 1}, Sizes(1, 1, 1, 1)),
    "surge has added a pod": ({"without_surge": 2}, Sizes(3, 3, 3, 2)),
    "surge in a rollout": ({"scale": 4, "without_surge": 3}, Sizes(5, 5, 4, 3)),
    "surge of a Deployment that is scaled to zero": ({"without_surge": 0}, Sizes(2, 2, 2, 2)),
}


@pytest.mark.parametrize(("known", "sizes"), TABLE.values(), ids=TABLE)
def test_sizes_follow_from_what_usher_knows(known, sizes):
    assert compute_sizes(sizes.existing, **known)[:4] == sizes[:4]


@pytest.mark.parametrize(
    ("known", "is_pod_missing", "rests_on_scale"),
    [
        ({}, False, False),
        ({"scale": 3}, False, False),
        ({"scale": 4}, True, False),
        ({"scale": 2}, False, True),
        ({"recorded": 4}, True, False),
        ({"recorded": 4, "scale": 4}, True, False),
        ({"recorded": 4, "scale": 3}, True, True),
    ],
    ids=str,
)
def test_owners_answer_can_reveal_a_missing_pod_or_free_a_place(
    known, is_pod_missing, rests_on_scale
):
    sizes = compute_sizes(3, **known)
    assert (sizes.is_pod_missing, sizes.rests_on_scale) == (is_pod_missing, rests_on_scale)
