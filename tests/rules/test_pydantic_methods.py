"""The model methods of the first release. The expected values are what it returned."""

from datetime import UTC, datetime

import pytest
import yaml

from rules.api import Condition, EvictionRequest, EvictionRequestStatus, ObjectMeta
from rules.policies import ClusterResponderPolicy, LabelSelector, ResponderPolicy, WaitSpec

NOON = datetime(2026, 7, 1, 12, tzinfo=UTC)
STATUS = EvictionRequestStatus(
    observed_generation=2, conditions=(Condition(type="Failed", last_transition_time=NOON),)
)


@pytest.mark.parametrize(
    "status",
    [
        {
            "observedGeneration": 2,
            "conditions": [{"type": "Failed", "lastTransitionTime": "2026-07-01T12:00:00Z"}],
        },
        {
            "observed_generation": 2,
            "conditions": ({"type": "Failed", "last_transition_time": NOON},),
        },
        STATUS,
    ],
    ids=["camelCase", "snake_case", "model"],
)
def test_model_validate_builds_a_model_from_a_dict(status):
    metadata = {"labels": {"owner_references": "a"}, "unknown": 1}
    request = EvictionRequest.model_validate({"metadata": metadata, "status": status})
    assert request.status == STATUS
    assert request.metadata.labels == {"owner_references": "a"}


def test_model_validate_raises_a_value_error():
    with pytest.raises(ValueError, match="name"):
        ObjectMeta.model_validate({"name": 1})


def test_model_copy_supports_update_and_deep():
    metadata = ObjectMeta(name="a", labels={"app": "db"})
    assert metadata.model_copy(update={"name": "b"}) == ObjectMeta(name="b", labels={"app": "db"})
    assert metadata.model_copy().labels is metadata.labels
    assert metadata.model_copy(deep=True).labels is not metadata.labels


def test_model_dump_supports_the_released_options():
    assert STATUS.model_dump(exclude_none=True) == {
        "observed_generation": 2,
        "conditions": (
            {
                "type": "Failed",
                "status": "",
                "observed_generation": 0,
                "last_transition_time": NOON,
                "reason": "",
                "message": "",
            },
        ),
    }
    assert STATUS.model_dump(mode="json", by_alias=True, exclude_unset=True) == {
        "observedGeneration": 2,
        "conditions": [{"type": "Failed", "lastTransitionTime": "2026-07-01T12:00:00Z"}],
    }
    assert ObjectMeta(name="a").model_dump(exclude_defaults=True) == {"name": "a"}
    assert ObjectMeta.model_validate(ObjectMeta(name="a").model_dump()) == ObjectMeta(name="a")


@pytest.mark.parametrize("model", [ResponderPolicy, ClusterResponderPolicy])
@pytest.mark.parametrize("mode", ["python", "json"])
@pytest.mark.parametrize("options", [{}, {"by_alias": True, "exclude_none": True}])
@pytest.mark.parametrize(
    "conditions",
    [
        {},
        {"while": {}, "windows": [{"from": "02:00", "for": "3h"}]},
        {"whileAnnotated": True, "minAge": "1h", "until": {"httpGet": {"port": 80}}},
    ],
)
def test_policy_survives_a_dump_as_yaml(model, mode, options, conditions):
    spec = {"podSelector": {}, "wait": {"atMost": "4h", **conditions}}
    policy = model.model_validate({"metadata": {"name": "jobs"}, "spec": spec})
    dump = policy.model_dump(mode=mode, **options)
    assert model.model_validate(dump) == policy
    assert model.model_validate(yaml.safe_load(yaml.safe_dump(dump))) == policy


def test_policy_defaults_are_plain_values_and_not_shared():
    assert WaitSpec().while_annotated is False
    assert yaml.safe_dump([WaitSpec().min_age, WaitSpec().windows]) == "- ''\n- []\n"
    assert LabelSelector().match_labels is not LabelSelector().match_labels
