"""The objects whose sizes add up to that of a workload."""

import pytest

from controller.workloads.owners import scaled_objects

LONG = "a" * 52
"""The API server cuts the hash of this Rollout's ReplicaSets in the names of their pods."""


@pytest.mark.parametrize(
    ("workload", "evicted", "names"),
    [
        ("Deployment/web", ["web-5d9c7b8f6d-x2k4q"], ["web"]),
        ("Database/web", [], []),
        ("Rollout/web", [], ["web-6f4b9c7d8"]),
        ("Rollout/web", ["web-6f4b9c7d8-x2k4q"], ["web-6f4b9c7d8"]),
        ("Rollout/web", ["web-5d9c7b8f6d-x2k4q"], ["web-5d9c7b8f6d", "web-6f4b9c7d8"]),
        (f"Rollout/{LONG}", [f"{LONG}-6f4b9x2k4q"], [f"{LONG}-6f4b9c7d8"]),
        (f"Rollout/{LONG}", [f"{LONG}-5d9c7x2k4q"], []),
    ],
)
def test_rollout_has_the_replica_sets_of_its_running_and_evicted_pods(workload, evicted, names):
    assert scaled_objects(workload, ["6f4b9c7d8"], evicted) == names


@pytest.mark.parametrize(("templates", "reads"), [(10, 10), (11, 0)])
def test_rollout_with_too_many_replica_sets_is_not_read(templates, reads):
    assert len(scaled_objects("Rollout/web", map(str, range(templates)), [])) == reads


def test_cut_name_of_an_evicted_pod_needs_to_match_only_one_replica_set():
    names = scaled_objects(f"Rollout/{LONG}", ["5d9c7b8f6d", "6f4b9c7d8"], [f"{LONG}-6f4b9x2k4q"])
    assert names == [f"{LONG}-5d9c7b8f6d", f"{LONG}-6f4b9c7d8"]
